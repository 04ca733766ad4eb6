package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/lab/state"
)

// addCounts checks that a recovery has kept the large db's objects, and adds the results that do not depend on speed.
func (s *speedRun) addCounts(work string, r recoveryTimes) {
	s.checkBulkObjects()
	db, err := os.Stat(state.Site().Root(s.lab.ControlPlanes()[0]) + memberDB)
	s.must(err)
	copies := r.written / float64(db.Size())
	s.report.add(work+": writes of the db before the first write", "1", "", fmt.Sprintf("%.2f", copies), math.Round(copies) == 1)
	s.report.add(work+": data through the workstation", "under 20 MB", "", fmt.Sprintf("%.1f MB", r.relayed/1e6), r.relayed < 20e6)
}

// diskWrites returns how many bytes the control plane nodes have written to their disks.
func (b *bench) diskWrites() (total float64) {
	for _, m := range b.lab.ControlPlanes() {
		var disk unix.Stat_t
		statErr := unix.Stat(state.Site().Disk(m), &disk)
		text, readErr := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(disk.Dev), unix.Minor(disk.Dev)))
		var other, sectors float64
		if _, err := fmt.Sscan(string(text), &other, &other, &other, &other, &other, &other, &sectors); err != nil {
			b.Error(errors.Join(statErr, readErr, err))
		}
		total += 512 * sectors
	}
	return total
}

// countReads runs salvor, and returns how many bytes it has read from sockets and files. It leaves out
// its own binary, which it reads once for the checksum and once more if it has to upload it.
// It keeps the calls to the hosts for the profile.
func (s *speedRun) countReads(args ...string) (read float64, err error) {
	cmd, out, said := s.command("salvor", append(args, "--debug")...)
	installed := s.uploadedBinaries()
	binary, err := os.Stat(cmd.Path)
	if err := cmp.Or(err, cmd.Start()); err != nil {
		return 0, err
	}
	for errors.Is(unix.Waitid(unix.P_PID, cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) { // a zombie keeps its counters
	}
	text, readErr := os.ReadFile(fmt.Sprintf("/proc/%d/io", cmd.Process.Pid))
	_, err = fmt.Sscanf(string(text), "rchar: %f", &read)
	err = errors.Join(cmd.Wait(), readErr, err)
	var messages string
	s.calls, messages = splitTraces(said.String())
	s.Logf("%s%s", out, messages)
	if s.uploadedBinaries() > installed {
		read -= float64(binary.Size())
	}
	return read - float64(binary.Size()), err
}

func (b *bench) uploadedBinaries() (n int) {
	for _, m := range b.lab.Nodes() {
		found, _ := filepath.Glob(state.Site().Root(m) + "/var/lib/salvor/bin/salvor-*") // the pattern is valid
		n += len(found)
	}
	return n
}
