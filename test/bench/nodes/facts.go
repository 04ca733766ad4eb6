package main

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// capture has the facts of a kubeadm cluster: cp-1, cp-2, cp-3 and worker-1, at 10.77.0.11 to 14.
const capture = "internal/engine/diagnose/testdata/captured/healthy.kubeadm.json.gz"

const controlPlanes = 3

// address returns the IP address of the host with the given index.
func address(i int) string { return fmt.Sprintf("127.77.%d.%d", i/200, 11+i%200) }

// lostMajority returns the captured facts without the data dirs of cp-2 and cp-3, and with as many
// copies of the worker as it takes to have that many nodes.
func lostMajority(ctx context.Context, nodes int) (cluster.Facts, error) {
	f, err := readCapture(ctx)
	if err != nil {
		return f, fmt.Errorf("read the captured facts: %w", err)
	}
	w := (&stories.World{Facts: f}).NoQuorum("cp-1").NoEtcd()
	for _, name := range []string{"cp-2", "cp-3"} {
		m := w.Member(name)
		m.Process.Value.Running, m.Live = false, cluster.Unknown[cluster.LiveMember]("connection refused")
		m.Disk = cluster.Is(cluster.DataDir{Path: m.Disk.Value.Path, State: cluster.DirAbsent})
	}
	f = w.Facts
	worker, err := json.Marshal(f.Hosts[controlPlanes])
	for i := len(f.Hosts); i < nodes && err == nil; i++ {
		var h cluster.HostFacts
		rename := strings.NewReplacer("worker-1", fmt.Sprint("worker-", i-controlPlanes+1), address(controlPlanes), address(i))
		err = json.Unmarshal([]byte(rename.Replace(string(worker))), &h)
		f.Hosts = append(f.Hosts, h)
		f.Config.Kubernetes.Nodes = append(f.Config.Kubernetes.Nodes, cluster.Node{Host: h.Name})
	}
	addPods(f)
	return f, err
}

// addPods gives each node running pods, which are also in the survivor's data.
func addPods(f cluster.Facts) {
	const perNode = 30
	data := cluster.Hazards{Pods: map[string][]string{}}
	for i, h := range f.Hosts {
		var pods []cluster.RunningPod
		for range perNode {
			data.Objects++
			id := fmt.Sprintf("%08x", data.Objects)
			data.Pods[h.Name] = append(data.Pods[h.Name], id)
			pods = append(pods, cluster.RunningPod{Namespace: "default", Name: "web-" + id, UID: id + "-8e4b-4ee9-8466-983b69028243",
				Created: f.At.Add(-time.Hour), Images: []string{"registry.example/shop/web:1.2.3"}})
		}
		f.Hosts[i].Node.Pods, data.Nodes = cluster.Is(pods), append(data.Nodes, h.Name)
	}
	f.Hosts[0].Members[0].Hazards = cluster.Is(data)
}

func readCapture(ctx context.Context) (f cluster.Facts, err error) {
	file, err := os.Open(capture)
	if err != nil {
		return f, err
	}
	defer file.Close()
	z, err := gzip.NewReader(file)
	if err != nil {
		return f, err
	}
	b, err := io.ReadAll(z)
	if err != nil {
		return f, err
	}
	var doc struct{ Facts cluster.Facts }
	if err := json.Unmarshal(b, &doc); err != nil {
		return f, err
	}
	text, err := toLoopback(ctx, shiftTimes(string(b), time.Since(doc.Facts.At)))
	if err != nil {
		return f, err
	}
	doc.Facts = cluster.Facts{}
	err = json.Unmarshal([]byte(text), &doc)
	return doc.Facts, err
}

// shiftTimes moves all times in a JSON document, so that its certificates never expire.
func shiftTimes(doc string, by time.Duration) string {
	return regexp.MustCompile(`2\d{3}-\d\d-\d\dT[\d:.]+Z`).ReplaceAllStringFunc(doc, func(s string) string {
		t, _ := time.Parse(time.RFC3339, s)
		return t.Add(by).Format(time.RFC3339Nano)
	})
}

// toLoopback replaces each captured endpoint with a listener that hangs up. The coordinator probes
// some of them, and must not reach a real cluster.
func toLoopback(ctx context.Context, doc string) (_ string, err error) {
	moved := map[string]string{}
	doc = strings.ReplaceAll(doc, "10.77.0.", "127.77.0.")
	doc = regexp.MustCompile(`127\.\d+\.0\.\d+:\d+`).ReplaceAllStringFunc(doc, func(old string) string {
		if moved[old] == "" {
			ip, _, _ := strings.Cut(old, ":")
			port, listenErr := listen(ctx, ip, 0, func(net.Conn) {})
			moved[old], err = fmt.Sprint(ip, ":", port), errors.Join(err, listenErr)
		}
		return moved[old]
	})
	return doc, err
}
