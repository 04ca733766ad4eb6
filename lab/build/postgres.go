package build

import (
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/lab/proc"
)

// PostgresImage returns the name of an image with Debian's PostgreSQL and a shell. Tests that need it
// must import it themselves.
func PostgresImage() string { return Image("postgres", ownVersion) }

// SavePostgres builds that image from the local PostgreSQL installation, for "ctr images import".
func SavePostgres(ctx context.Context, to string) error {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		return errors.New("PostgreSQL is not installed: run apt-get install postgresql")
	}
	home := filepath.Dir(filepath.Dir(found[0]))
	programs := []string{"/bin/sh", "/bin/sleep", "/bin/cat"}
	for _, name := range strings.Fields("bin/initdb bin/postgres bin/psql lib/amcheck.so lib/plpgsql.so lib/dict_snowball.so") {
		programs = append(programs, filepath.Join(home, name))
	}
	linked, err := proc.Cmd{Args: append([]string{"ldd"}, programs...)}.Output(ctx)
	shared, failed := proc.Cmd{Args: []string{"find", "/usr/share/postgresql", "/usr/share/zoneinfo/UTC", "/etc/passwd", "/usr/bin/locale", "-xtype", "f", "-not", "-path", "*/man/*"}}.Output(ctx)
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	m := image{name: PostgresImage(), files: map[string]string{"usr/bin/psql": home + "/bin/psql"}}
	for _, word := range strings.Fields(string(linked) + string(shared)) {
		if path, is := strings.CutPrefix(strings.TrimSuffix(word, ":"), "/"); is {
			m.files[path] = "/" + path
		}
	}
	return m.save(to)
}
