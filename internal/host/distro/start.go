package distro

// Starter describes how a member is stopped and started.
type Starter interface{}
