package build

import (
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/lab/proc"
)

// PostgresImage is Debian's PostgreSQL with a shell. No machine has it until a test imports it.
func PostgresImage() string { return Image("postgres", own) }

// SavePostgres writes that image from this machine's own files, for "ctr images import".
func SavePostgres(ctx context.Context, to string) error {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		return errors.New("this machine has no PostgreSQL: apt-get install postgresql")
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
