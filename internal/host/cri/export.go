package cri

import (
	"context"
	"os/exec"
	"strconv"
	"strings"
)

// Exportable reports, by image name, whether `ctr images export` would succeed. An image that runs may
// still lack its layers, because containerd deletes them if discard_unpacked_layers is set. The result has
// no entry for a name that containerd does not store, and none at all without ctr or with another runtime.
func (c *Client) Exportable(ctx context.Context, names []string) map[string]bool {
	if c.Name != "containerd" || len(names) == 0 {
		return nil
	}
	args := []string{"--address", c.socket, "--namespace", "k8s.io", "images", "check"}
	for _, name := range names {
		args = append(args, "name=="+strconv.Quote(name))
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	table, _ := exec.CommandContext(ctx, "ctr", args...).Output() // it also fails if only the column UNPACKED is unknown
	return completeImages(string(table))
}

// completeImages parses the columns REF, TYPE, DIGEST and STATUS of `ctr images check` (containerd
// cmd/ctr/commands/images/images.go).
func completeImages(table string) map[string]bool {
	complete := map[string]bool{}
	for line := range strings.Lines(table) {
		if columns := strings.Fields(line); len(columns) > 3 && columns[0] != "REF" {
			complete[columns[0]] = columns[3] == "complete"
		}
	}
	return complete
}
