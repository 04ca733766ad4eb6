package jobs

import (
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// maxJobs is the number of jobs above which those that have ended are forgotten.
const maxJobs = 20

// List holds the jobs of a console. The zero value is ready to use.
type List struct {
	mu   sync.Mutex
	jobs []*Job // oldest first
}

// Start runs salvor with args and flags. A cluster has one job at a time: if it has one, Start returns
// that instead, whatever its Args are.
func (l *List) Start(cluster string, args, flags []string) (*Job, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j := l.find(cluster, isAlive); j != nil {
		return j, nil
	}
	j, err := start(cluster, args, flags)
	if err != nil {
		return nil, i18n.Errorf("start salvor %s: %w", args[0], err)
	}
	if i := slices.IndexFunc(l.jobs, func(j *Job) bool { return !isAlive(j) }); i >= 0 && len(l.jobs) >= maxJobs {
		_ = l.jobs[i].output.Close()
		l.jobs = slices.Delete(l.jobs, i, i+1)
	}
	l.jobs = append(l.jobs, j)
	return j, nil
}

func isAlive(j *Job) bool { return j.State().Alive() }

// Unapproved returns the cluster's job that is making a plan or waiting for its approval, or nil.
func (l *List) Unapproved(cluster string) *Job {
	return l.Find(cluster, func(j *Job) bool { return isAlive(j) && !j.State().Approved })
}

// Find returns the cluster's newest job that matches, or nil.
func (l *List) Find(cluster string, match func(*Job) bool) *Job {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.find(cluster, match)
}

func (l *List) find(cluster string, match func(*Job) bool) *Job {
	for _, j := range slices.Backward(l.jobs) {
		if j.cluster == cluster && match(j) {
			return j
		}
	}
	return nil
}
