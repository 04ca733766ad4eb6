package cluster

const (
	// spaceToStart is one preallocated WAL segment.
	spaceToStart = 64 << 20
	// spaceToWrite is the free space below which a file system counts as exhausted.
	spaceToWrite = 10 << 20
	// inodesToWrite is the number of files that etcd must be able to create.
	inodesToWrite = 16
)

// LacksInodes reports whether hardly any more files can be created.
func (s Space) LacksInodes() bool { return s.TotalInodes > 0 && s.FreeInodes < inodesToWrite }

// TooFullToStart reports whether etcd cannot start on the file system.
func (s Space) TooFullToStart() bool { return s.FreeBytes < spaceToStart || s.LacksInodes() }

// Exhausted reports whether nothing more can be written. A serving etcd then continues only until
// its preallocated WAL segment is full.
func (s Space) Exhausted() bool { return s.FreeBytes < spaceToWrite || s.LacksInodes() }

// DiskUsage says what fills a file system.
type DiskUsage struct {
	MountPoint string `json:"mountPoint"`
	// Inodes is true if files were counted instead of bytes.
	Inodes bool `json:"inodes,omitempty"`
	// Dirs are the largest directories outside etcd's data dirs, largest first.
	Dirs []DirUsage `json:"dirs"`
}

// DirUsage is the size of a directory with all that is below it. It is a lower bound if time ran out.
type DirUsage struct {
	Path string `json:"path"`
	Size uint64 `json:"size"`
	// EmptyFiles is true if it mostly consists of its own files, and all that were sampled are empty.
	EmptyFiles bool `json:"emptyFiles,omitempty"`
}
