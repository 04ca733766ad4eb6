package raftlog

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Timeline names one history of a cluster: its number, etcd's cluster ID, and some
// randomness. Later timelines sort behind earlier ones.
type Timeline string

// Next names the timeline that follows t, which may be empty.
func (t Timeline) Next(clusterID string) Timeline {
	return Timeline(fmt.Sprintf("%06d-%s-%s", t.Number()+1, clusterID, random()))
}

// Number counts a cluster's timelines from 1 on; it is 0 for what names none.
func (t Timeline) Number() int {
	text, _, _ := strings.Cut(string(t), "-")
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	return n
}

// Of tells whether a timeline is of the etcd cluster with an ID.
func (t Timeline) Of(clusterID string) bool { return strings.Contains(string(t), "-"+clusterID+"-") }

func random() string { return strings.ToLower(rand.Text()[:6]) }

// TimelineKey is where a cluster's agents keep its Current, in etcd. So every backup
// knows which log goes on from it.
const TimelineKey = "/salvor/log/timeline"

// Current is the timeline that is being shipped, with its first entry.
type Current struct {
	Timeline Timeline `json:"timeline"`
	Start    uint64   `json:"start"`
}

// ParseCurrent reads the value of TimelineKey; anything else names no timeline.
func ParseCurrent(value []byte) (c Current) {
	if json.Unmarshal(value, &c) != nil || c.Timeline.Number() < 1 || catalog.CheckName(string(c.Timeline)) != nil {
		return Current{}
	}
	return c
}
