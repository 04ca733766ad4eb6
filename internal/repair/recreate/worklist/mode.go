package worklist

// Mode is the purpose of a restore. It decides what the restored objects may act on.
type Mode string

// The modes. Their values are stable.
const (
	// Undelete returns objects to the place that they came from.
	Undelete Mode = "undelete"
	// Copy runs beside its source. It holds back what could act on the source, and gets new volumes.
	Copy Mode = "copy"
	// Replacement takes over the volumes and the cloud resources of a source that is gone.
	Replacement Mode = "replacement"
	// Unstated may be a copy or a replacement. It holds back the same as a copy, and creates no volumes.
	Unstated Mode = "unstated"
)

// Relocates reports whether the objects go to another cluster or namespace than they came from.
func (m Mode) Relocates() bool { return m == Replacement || m.ProtectsSource() }

// ProtectsSource reports whether the source may still be running.
func (m Mode) ProtectsSource() bool { return m == Copy || m == Unstated }
