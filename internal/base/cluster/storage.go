package cluster

import (
	"net/url"
	"reflect"
	"strings"
)

// Storage describes a vault target on a server, so that callers need not know its kind.
type Storage struct {
	// Kind is the key of the settings in salvor.yaml, the URL scheme and the target's default name.
	Kind string
	// Location is the part of the target's URL between "://" and the options.
	Location string
	// Options are the URL's options, apart from Files. Those that are empty or "false" are not printed.
	Options map[string]string
	// Server is the server's URL, or [user@]host[:port] if OverSSH is set.
	Server  string
	OverSSH bool
	// Bucket and Prefix locate the target on the server. Bucket is empty if the server has none.
	Bucket, Prefix string
	// Files lists the settings that name a local file, including those that are unset.
	Files []StorageFile
	// Validate checks the settings, apart from Files.
	Validate func(FieldChecker)
}

// StorageFile is a setting that names a file which is needed to reach a server, such as a key.
type StorageFile struct {
	// Field is the setting's name in salvor.yaml and in the URL.
	Field string
	// Path points to the setting, which all copies of the VaultTarget share.
	Path *string
	// Suffix follows the target's name in the name of the agents' copy.
	Suffix string
	// OnSheet keeps the setting in the recovery sheet's commands, which are run on another machine.
	OnSheet bool
}

// FieldChecker collects the problems in a target's settings. Fields have their names in salvor.yaml.
type FieldChecker interface {
	// Reject records a problem with a field.
	Reject(field, format string, args ...any)
	// CheckAbsolute rejects a field unless its value is a clean, absolute path.
	CheckAbsolute(field, value string)
}

// serverSettings is implemented by the fields of VaultTarget that configure a kind of server.
type serverSettings interface{ storage() Storage }

// Storages describes each kind of server that t has settings for. A valid target has at most one.
func (t VaultTarget) Storages() (all []Storage) {
	for _, value := range reflect.ValueOf(t).Fields() {
		if settings, ok := reflect.TypeAssert[serverSettings](value); ok && !value.IsNil() {
			all = append(all, settings.storage())
		}
	}
	return all
}

// WithStorageOf returns t with the server settings of other. They are shared, not copied.
func (t VaultTarget) WithStorageOf(other VaultTarget) VaultTarget {
	for field, value := range reflect.ValueOf(other).Fields() {
		if _, ok := reflect.TypeAssert[serverSettings](value); ok {
			reflect.ValueOf(&t).Elem().FieldByIndex(field.Index).Set(value)
		}
	}
	return t
}

// Storage describes the target's server. It is zero for a directory or removable media.
func (t VaultTarget) Storage() Storage {
	if all := t.Storages(); len(all) > 0 {
		return all[0]
	}
	return Storage{}
}

// IsOnServer reports whether the target has a Storage, unlike a directory or removable media.
func (t VaultTarget) IsOnServer() bool { return len(t.Storages()) > 0 }

// Argument returns the target as a value for the --target flag.
func (t VaultTarget) Argument() string {
	switch {
	case t.IsOnServer():
		return t.Storage().argument()
	case len(t.Hosts) > 0:
		return "host://" + strings.Join(t.Hosts, ",") + t.Dir
	}
	return t.Dir + t.Removable // only one is set
}

func (s Storage) argument() string {
	q := url.Values{}
	set := func(name, value string) {
		if value != "" && value != "false" {
			q.Set(name, value)
		}
	}
	for name, value := range s.Options {
		set(name, value)
	}
	for _, f := range s.Files {
		set(f.Field, *f.Path)
	}
	return s.Kind + "://" + s.Location + "?" + strings.NewReplacer("%2F", "/", "%3A", ":").Replace(q.Encode())
}
