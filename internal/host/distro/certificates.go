package distro

// Certifier describes the certificates and how they are renewed.
type Certifier interface{}
