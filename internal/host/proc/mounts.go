package proc

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Mount is one line of the kernel's mount table.
type Mount struct {
	Point, Type, Source string
	// ReadOnly is the flag of this mount. SuperReadOnly is the flag of the file system
	// itself, which applies to all its mounts.
	ReadOnly, SuperReadOnly bool
}

// Mounts reads the mount table of a process, given by its name in root, such as "self". It does not
// use procfs, which leaves escapes in paths and fails on a table larger than 1 MiB, as on a busy node.
func Mounts(root, process string) ([]Mount, error) {
	b, err := os.ReadFile(filepath.Join(root, process, "mountinfo"))
	if err != nil {
		return nil, err
	}
	var out []Mount
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if i := slices.Index(f, "-"); i >= 6 && i+2 < len(f) { // the dash ends the optional fields
			out = append(out, Mount{Point: Unescape(f[4]), Type: f[i+1], Source: Unescape(f[i+2]),
				ReadOnly: hasReadOnlyOption(f[5]), SuperReadOnly: hasReadOnlyOption(f[len(f)-1])})
		}
	}
	return out, nil
}

// hasReadOnlyOption reports whether mount options forbid writes. Recent kernels show
// emergency_ro instead of ro when ext4 stops writing after an error.
func hasReadOnlyOption(options string) bool {
	return slices.ContainsFunc(strings.Split(options, ","), func(o string) bool { return o == "ro" || o == "emergency_ro" })
}

// Unescape undoes the octal escapes of mountinfo and fstab.
func Unescape(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+3 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(n))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
