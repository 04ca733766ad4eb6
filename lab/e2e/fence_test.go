package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/proc"
)

// postgres is a StatefulSet whose pod appends its node's name to its volume five times a second.
const postgres = `{apiVersion: v1, kind: PersistentVolume, metadata: {name: pg}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /mnt/shared},
  claimRef: {namespace: default, name: data-pg-0}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pg}
spec:
  selector: {matchLabels: {app: pg}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  template:
    metadata: {labels: {app: pg}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 65534}
      containers:
      - name: postgres
        image: IMAGE
        env: [{name: POSTGRES_PASSWORD, value: open sesame}, {name: PGHOST, value: 127.0.0.1}, {name: PGDATA, value: /data/pg}, {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe: {periodSeconds: 1, timeoutSeconds: 5, exec: {command: [sh, -c, 'PGPASSWORD=$POSTGRES_PASSWORD psql -U postgres -c ""']}}
        command:
        - sh
        - -c
        - |
          while sleep 0.2; do echo $NODE >>/data/writers; done &
          echo "$POSTGRES_PASSWORD" >/data/password
          test -d $PGDATA || /usr/lib/postgresql/*/bin/initdb -N -U postgres -A scram-sha-256 --pwfile /data/password
          exec /usr/lib/postgresql/*/bin/postgres -k '' -c jit=off
`

// sharedDisk mounts the same file system on several machines and imports the PostgreSQL image.
func (b *bench) sharedDisk(machines ...string) {
	files, disk := b.TempDir(), filepath.Join(b.TempDir(), "disk")
	b.must(build.SavePostgres(b.ctx, files+"/image.tar"))
	b.must(proc.Run(b.ctx, "mkfs.ext4", "-q", "-d", files, disk, "1G"))
	out, err := exec.Command("losetup", "--find", "--show", disk).Output()
	b.must(err)
	device := strings.TrimSpace(string(out))
	defer proc.Run(b.ctx, "losetup", "--detach", device) // takes effect after the last unmount
	for _, m := range machines {
		_, err := b.on(m, "rm -f /dev/shared; mknod /dev/shared b $(tr : ' ' </sys/block/"+filepath.Base(device)+"/dev) && mkdir -p /mnt/shared && mount /dev/shared /mnt/shared && "+
			"chmod 777 /mnt/shared && ctr -n k8s.io images import /mnt/shared/image.tar")
		b.must(err)
	}
}

func (b *bench) sql(query string) string {
	return b.run("lab", "kubectl", "exec", "pg-0", "--", "sh", "-c", `PGPASSWORD=$POSTGRES_PASSWORD psql -U postgres -Atc "$0"`, query)
}

// TestNodeFenced partitions the worker that runs PostgreSQL, which keeps writing. The node must
// only be released once it is powered off, and the database must then continue on another node.
func TestNodeFenced(t *testing.T) {
	b := cleanLab(t)
	b.sharedDisk("worker-1", "cp-3")
	b.create("---\n" + strings.Replace(postgres, "IMAGE", build.PostgresImage(), 1))
	b.workload()
	b.init()
	b.append(`applications:
- {name: web, kind: http, namespace: default, selector: app=web, port: 8080, want: web-}
- {name: orders, kind: postgresql, namespace: default, selector: app=pg, priority: 1, owner: Li Wei}
- {name: broken, kind: command, namespace: default, selector: app=pg, command: [sh, -c, "echo no queue; exit 1"]}
`)
	b.awaitKubectl("get statefulset pg", "1/1")
	b.sql("create table orders as select generate_series(1, 5000) id; create index on orders (id)")
	b.expect(13, "apps", "✓ application: orders (priority 1, owner Li Wei)", "✓ application: web", "pg-0: no queue")
	b.kubectl("taint node cp-3 node-role.kubernetes.io/control-plane-")
	b.inject("partition", "worker-1")
	b.expect(3, "nodes", "running, network cut off", "default/data-pg-0")
	b.expect(3, "nodes release worker-1 --powered-off --yes", "is still running, and its pods may be writing")
	fence := b.hook("fence")
	fence("true")
	b.expect(20, "nodes release worker-1 --yes", "the host is not powered off")
	b.awaitKubectl("get node worker-1", "NotReady")
	b.awaitKubectl("get pod pg-0 -o wide", "worker-1")
	// Take the port down too, or the shared kernel would keep responding at the machine's address.
	fence(b.program("lab") + ` power cut "$1" && ip link set ` + b.lab.Machines[3].Port() + " down")
	begin := time.Now()
	b.expect(0, "nodes release worker-1 --yes")
	b.awaitKubectl("get pod pg-0 -o wide", "cp-3")
	b.awaitKubectl("get pod pg-0", "1/1")
	b.expect(0, "apps orders", "pass amcheck")
	b.logMeasurement("PostgreSQL runs elsewhere, checked, %.1f s after `nodes release` began", time.Since(begin).Seconds())
	b.run("lab", "heal")
	b.run("lab", "power", "on", "worker-1")
	b.expect(0, "nodes return worker-1 --wait 2m --yes")
	b.expect(0, "nodes")
	if writers, err := b.on("cp-3", "uniq /mnt/shared/writers"); writers != "worker-1\ncp-3" || b.sql("select count(*) from orders") != "5000\n" {
		t.Errorf("rows are lost, or the writers were %q, %v", writers, err)
	}
}

// hook configures a hook that runs a script on the operator's host. It returns a function that
// sets the script's content.
func (b *bench) hook(name string) func(line string) {
	path := filepath.Join(b.dir, "salvor.yaml")
	text, err := os.ReadFile(path)
	b.must(err)
	b.must(os.WriteFile(path, bytes.Replace(text, []byte("\nhosts:\n"), []byte("\nhosts:\n  - {name: desk, via: local, stateDir: "+b.dir+"/state}\n"), 1), 0o600))
	b.append(`hooks: {host: desk, ` + name + `: [sh, ` + b.dir + `/hook, "{node}"]}` + "\n")
	return func(line string) { b.must(os.WriteFile(b.dir+"/hook", []byte(line), 0o600)) }
}
