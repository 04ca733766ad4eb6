package raftlog

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Timeline identifies one history of a cluster. It consists of a sequence number, the etcd cluster
// ID and a random suffix, so later timelines sort after earlier ones.
type Timeline string

// Next returns a new timeline that follows t, which may be empty.
func (t Timeline) Next(clusterID string) Timeline {
	return Timeline(fmt.Sprintf("%06d-%s-%s", t.Number()+1, clusterID, randomSuffix()))
}

// Number returns the timeline's sequence number, which starts at 1. It returns 0 if t is malformed.
func (t Timeline) Number() int {
	text, _, _ := strings.Cut(string(t), "-")
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	return n
}

// Of reports whether t belongs to the etcd cluster with the given ID.
func (t Timeline) Of(clusterID string) bool { return strings.Contains(string(t), "-"+clusterID+"-") }

func randomSuffix() string { return strings.ToLower(rand.Text()[:6]) }

// TimelineKey is the etcd key where the agents store Current. Every backup therefore records which
// timeline continues it.
const TimelineKey = "/salvor/log/timeline"

// Current is the timeline being shipped, with the index of its first entry.
type Current struct {
	Timeline Timeline `json:"timeline"`
	Start    uint64   `json:"start"`
}

// ParseCurrent parses the value of TimelineKey. It returns the zero Current if the value is invalid.
func ParseCurrent(value []byte) (c Current) {
	if json.Unmarshal(value, &c) != nil || c.Timeline.Number() < 1 || catalog.CheckName(string(c.Timeline)) != nil {
		return Current{}
	}
	return c
}
