package cluster

// MemberFiles identifies the files to salvage: one member's db, and the WAL of the same or another member
// of the cluster. All members have the same committed entries.
type MemberFiles struct {
	// DB is the path of the db file. If it is empty, the WAL must start at the first entry.
	DB string `json:"db"`
	// WALDir is the WAL directory. If it is empty, only the db is salvaged.
	WALDir string `json:"walDir,omitempty"`
	// Served skips the check that the db and the WAL belong together, because etcd has been serving
	// from both.
	Served bool `json:"served,omitempty"`
	// Until is the revision at which the replay stops. 0 replays everything.
	Until int64 `json:"until,omitempty"`
	// Unproven says why the files cannot be trusted, if they have failed a checksum. The report repeats it.
	Unproven string `json:"unproven,omitempty"`
}
