// Command backup benchmarks the vault on an etcd that serves a large snapshot, and prints Markdown
// tables. It measures:
//
//   - a backup to two targets, compared with `etcdctl snapshot save` and zstd;
//   - a streaming restore from a directory and from a local S3 server, compared with the slower of
//     the download and the restore;
//   - a full recovery from the vault, compared with one from a local snapshot;
//   - a test restore (`vault prove`).
//
// Usage:
//
//	go build -o /tmp/salvor ./cmd/salvor
//	go run ./test/bench/datadir -dir CACHE -rows none    # generates CACHE/old.db
//	go run ./test/bench/backup -subject CACHE/old.db -salvor /tmp/salvor -etcd DIR-WITH-ETCD-AND-ETCDCTL \
//	    -s3 PATH-OF-VERSITYGW -dir WORK [-rows backup,folder,s3,recover,prove] [-rounds 1]
//
// It needs zstd, root permissions to drop the page cache, and 25 GB in WORK. WORK must not exist
// before the first run, and is kept for later runs. Measure the backup row first, because all other
// rows use its backup.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/test/measure"
)

type options struct{ subject, salvor, etcd, s3, dir string }

func main() {
	var o options
	flag.StringVar(&o.subject, "subject", "", "snapshot file to measure with")
	flag.StringVar(&o.salvor, "salvor", "", "path of the salvor binary")
	flag.StringVar(&o.etcd, "etcd", "", "directory that contains etcd and etcdctl")
	flag.StringVar(&o.s3, "s3", "", "path of the versitygw binary; without it, the s3 row is skipped")
	flag.StringVar(&o.dir, "dir", "", "working directory")
	rows := flag.String("rows", "backup,folder,s3,recover,prove", "what to measure")
	rounds := flag.Int("rounds", 1, "number of times to measure each row")
	task := flag.String("download", "", "internal: download the first target's encrypted snapshot to this file")
	config := flag.String("config", "", "path of salvor.yaml, for -download")
	flag.Parse()
	var err error
	if *task != "" {
		err = download(context.Background(), *config, *task)
	} else {
		err = o.run(strings.Split(*rows, ","), *rounds)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func (o options) run(rows []string, rounds int) error {
	if err := os.Mkdir(o.dir, 0o700); err == nil {
		if err := o.prepare(); err != nil {
			return err
		}
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	measures := map[string]func() error{"backup": o.backup, "folder": o.folder, "s3": o.bucket, "recover": o.recover, "prove": o.prove}
	for range rounds {
		for _, row := range rows {
			do, ok := measures[row]
			if !ok {
				return fmt.Errorf("unknown row %q", row)
			}
			fmt.Printf("\nLoad at the start: %s\n\n| what | seconds | CPU | anonymous memory |\n|---|---|---|---|\n", measure.Load())
			if err := do(); err != nil {
				return err
			}
			fmt.Printf("\nLoad at the end: %s\n", measure.Load())
		}
	}
	return nil
}

// row measures one command with a cold page cache.
func row(what string, command ...string) (measure.Cost, error) {
	cost, err := cold(command...)
	if err == nil {
		print(what, cost)
	}
	return cost, err
}

func cold(command ...string) (measure.Cost, error) {
	if err := measure.Cold(); err != nil {
		return measure.Cost{}, err
	}
	return measure.Run(quiet(command...))
}

// quiet returns a command whose stdout is discarded.
func quiet(command ...string) *exec.Cmd {
	c := exec.Command(command[0], command[1:]...)
	c.Stderr = os.Stderr
	return c
}

func print(what string, c measure.Cost) {
	fmt.Printf("| %s | %.1f | %.1f | %d MiB |\n", what, c.Took.Seconds(), c.CPU.Seconds(), c.Anonymous>>20)
}

func (o options) path(name string) string { return filepath.Join(o.dir, name) }

// config returns the path of the salvor.yaml for a set of targets; see configs.
func (o options) config(targets string) string { return o.path(targets + ".yaml") }
