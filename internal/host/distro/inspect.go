package distro

// Inspector describes an installation for a diagnosis.
type Inspector interface{}
