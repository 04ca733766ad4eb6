// Command nodes measures `salvor diagnose` and `salvor case plan` on a large cluster that has lost two of
// its three etcd disks, and prints the results as JSON. The binary is real. The hosts are simulated
// by SSH servers on loopback addresses, which already have the binary and answer immediately.
//
// Run it on Linux, in the root of the repository:
//
//	go run ./test/bench/nodes [-unlisted] SALVOR
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/test/measure"
)

// row is the cost of one command. The simulated hosts count only towards Seconds.
type row struct {
	Command    string  `json:"command"`
	Nodes      int     `json:"nodes"`
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"cpuSeconds"`
	// PeakBytes is the peak of anonymous memory.
	PeakBytes int64 `json:"peakBytes"`
}

type bench struct {
	salvor, version string
	unlisted        bool
}

func main() {
	var b bench
	flag.BoolVar(&b.unlisted, "unlisted", false, "leave the workers out of salvor.yaml, so that plan has to discover them")
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("usage: go run ./test/bench/nodes [-unlisted] SALVOR")
	}
	b.salvor = flag.Arg(0)
	if err := b.run(); err != nil {
		log.Fatal(err)
	}
}

func (b bench) run() error {
	var v struct{ Version string }
	out, err := exec.Command(b.salvor, "version", "-o", "json").Output()
	if err == nil {
		err = json.Unmarshal(out, &v)
	}
	if err != nil {
		return fmt.Errorf("read the version of %s: %w", b.salvor, err)
	}
	b.version = v.Version
	var all []row
	for _, nodes := range []int{125, 500} {
		rows, err := b.measureCluster(nodes)
		if err != nil {
			return fmt.Errorf("%d nodes: %w", nodes, err)
		}
		all = append(all, rows...)
	}
	return json.NewEncoder(os.Stdout).Encode(all)
}

func (b bench) measureCluster(nodes int) (rows []row, err error) {
	dir, err := os.MkdirTemp("", "salvor-nodes-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	if err := b.startCluster(ctx, dir, nodes); err != nil {
		return nil, err
	}
	for _, command := range []string{"diagnose", "plan"} {
		var out bytes.Buffer
		c := exec.Command(b.salvor, command, "--config", filepath.Join(dir, "salvor.yaml"), "--cases", filepath.Join(dir, command))
		c.Env = append(os.Environ(), "HOME="+dir, "SSH_AUTH_SOCK=", sshconfig.Variable+"=none")
		c.Stdout, c.Stderr = &out, &out
		cost, err := measure.Run(c)
		const problemsFound = 3
		switch {
		case command == "diagnose" && c.ProcessState.ExitCode() == problemsFound:
			err = nil
		case err == nil:
			err = checkPlan(filepath.Join(dir, command), nodes)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w\n%.4000s", command, err, &out)
		}
		rows = append(rows, row{command, nodes, cost.Took.Seconds(), cost.CPU.Seconds(), cost.Anonymous})
	}
	return rows, nil
}

// checkPlan fails unless the only case has a plan for all nodes, so that giving up on hosts does not
// count as being fast.
func checkPlan(cases string, nodes int) error {
	plans, _ := filepath.Glob(filepath.Join(cases, "*", "plan.json"))
	if len(plans) != 1 {
		return fmt.Errorf("got %d plans, want 1", len(plans))
	}
	if missing, _ := filepath.Glob(filepath.Join(cases, "*", "evidence", "*-missing.txt")); len(missing) > 0 {
		why, _ := os.ReadFile(missing[0])
		return fmt.Errorf("the evidence of %d hosts is missing: %s", len(missing), why)
	}
	if missing, _ := filepath.Glob(filepath.Join(cases, "*", "evidence", "*", "*-missing.txt")); len(missing) > 0 {
		return fmt.Errorf("the journals of %d hosts are missing", len(missing))
	}
	var p struct{ Expect struct{ Nodes []string } }
	b, err := os.ReadFile(plans[0])
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err == nil && len(p.Expect.Nodes) != nodes {
		return fmt.Errorf("the plan has %d nodes, want %d", len(p.Expect.Nodes), nodes)
	}
	return err
}
