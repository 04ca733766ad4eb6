package action

// A WAL dir that is a mount point or a symbolic link cannot be renamed, so the WAL is moved file by
// file between it and a subdirectory. Until the last file has moved, the subdirectory's name has
// one of these suffixes, so that a partial WAL is never mistaken for a complete one.
const (
	MovingOutSuffix = ".gathering"
	MovingInSuffix  = ".placing"
)

// Unfinished returns the directory that exists while only some of the WAL files are moved aside.
func (a SetAside) Unfinished() string { return a.To + MovingOutSuffix }
