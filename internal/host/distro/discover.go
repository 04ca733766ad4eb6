package distro

// Discoverer finds what is installed on a host.
type Discoverer interface{}
