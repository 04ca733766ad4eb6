package config

import (
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

// cleanPaths removes redundant slashes from the paths in a configuration, as in /var/lib/etcd/.
// Salvor derives other names by appending suffixes to them. Every string that starts with a slash
// is treated as a path, except for the arguments of a command.
func cleanPaths(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			cleanPaths(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); v.Type().Field(i).Name == "Command" && f.Kind() == reflect.Slice && f.Len() > 0 {
				cleanPaths(f.Index(0))
			} else if f.CanSet() {
				cleanPaths(f)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			cleanPaths(v.Index(i))
		}
	case reflect.String:
		// The meaning of ".." depends on symbolic links, so such a path is left for validation to reject.
		if s := v.String(); strings.HasPrefix(s, "/") && !slices.Contains(strings.Split(s, "/"), "..") {
			v.SetString(filepath.Clean(s))
		}
	default:
	}
}
