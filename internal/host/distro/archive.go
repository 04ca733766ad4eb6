package distro

// Archiver lists the files to back up.
type Archiver interface{}
