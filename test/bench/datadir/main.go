// Command datadir compares Salvor's restore, check and replay with etcdutl's library and a live etcd,
// and prints a Markdown table. It generates its snapshots once and caches them.
//
//	go run ./test/bench/datadir -dir CACHE [-rows restore,three,check,replay] [-repeat 3]
//
// It needs root permissions to drop the page cache, and about 20 GB in CACHE.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"time"
)

func main() {
	cache, _ := os.UserCacheDir()
	dir := flag.String("dir", filepath.Join(cache, "salvor", "bench"), "working directory, which also caches the generated snapshots")
	rows := flag.String("rows", "restore,three,check,replay", "what to measure")
	revisions := flag.Int("revisions", 800_000, "revisions per snapshot; the performance goals assume the default")
	repeat := flag.Int("repeat", 1, "number of rounds; with more than one, medians are also printed")
	task := flag.String("task", "", "internal: run one task and print its duration")
	flag.Parse()
	ctx := context.Background()
	var err error
	if *task != "" {
		err = perform(ctx, *task, flag.Args())
	} else {
		err = bench(ctx, *dir, *revisions, strings.Split(*rows, ","), *repeat)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// perform runs one task and prints its result.
func perform(ctx context.Context, task string, args []string) error {
	do, ok := tasks()[task]
	if !ok {
		return fmt.Errorf("unknown task %q", task)
	}
	if path := os.Getenv("BENCH_PROFILE"); path != "" {
		f, err := os.Create(path)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	began := time.Now()
	note, err := do(ctx, args)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(result{Seconds: time.Since(began).Seconds(), Note: note})
}
