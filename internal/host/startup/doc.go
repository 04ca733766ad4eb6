// Package startup reads what a member of etcd is started with, wherever that is written: in
// a unit with its drop-ins and environment files, a static pod's manifest, a shell's script
// or etcd's own configuration file. It tells what the next start would do, and how one looks
// that joins another cluster. It starts and writes nothing.
package startup
