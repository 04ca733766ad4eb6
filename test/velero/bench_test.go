package velero

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"golang.org/x/sync/errgroup"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/measure"
	"github.com/salvor-project/salvor/test/s3server"
)

const objectsPerNamespace = 1000

// BenchmarkManaged backs up one API server to one S3 server with Salvor and with Velero, and restores
// each backup into an empty API server. `make bench-managed` runs it.
func BenchmarkManaged(b *testing.B) {
	sizes := strings.Fields(os.Getenv("SALVOR_BENCH_OBJECTS"))
	if len(sizes) == 0 {
		b.Skip("run it with make bench-managed")
	}
	for _, size := range sizes {
		count, err := strconv.Atoi(size)
		must(b, err)
		b.Run(size, func(b *testing.B) { compare(b, count) })
	}
}

func compare(b *testing.B, count int) {
	source, store, flags := apiserver.Start(b), s3server.Start(b), strings.Fields(os.Getenv("SALVOR_BENCH_VELERO_FLAGS"))
	namespaces := strings.Join(fill(b, source, count), ",")
	salvor := configureSalvor(b, source, store)
	b.Run("salvor-backup", func(b *testing.B) { salvor(b, "backup", "--prove=false") })
	b.Run("velero-backup", func(b *testing.B) {
		v := Start(b, source, store, flags...)
		b.ResetTimer()
		if phase := v.Backup(b, "all"); phase != "Completed" {
			b.Fatalf("the phase is %s, want Completed", phase)
		}
	})
	var limit time.Duration
	b.Run("salvor-restore", func(b *testing.B) {
		target := apiserver.Start(b)
		salvor(b, "undelete", "--source=vault:newest", "--all-in="+namespaces, "--kubeconfig="+target.Kubeconfig, "--yes")
		limit = b.Elapsed() * goalRatio
		if got := countObjects(b, target); got != count {
			b.Fatalf("%d objects were restored, want %d", got, count)
		}
	})
	b.Run("velero-restore", func(b *testing.B) {
		target := apiserver.Start(b)
		v := Start(b, target, store, append(flags, "--backup-sync-period=5s")...)
		v.awaitPhase(b, "backups/all", "Completed")
		v.restoreWithin(b, limit, namespaces)
		b.ReportMetric(float64(countObjects(b, target)), "restored")
	})
}

// goalRatio is how many times as fast as Velero Salvor should be. Velero's restore can take hours, so it is
// stopped once that is decided.
const goalRatio = 3

// restoreWithin times a restore of the backup "all", and ends the server when it completes or at the limit.
func (s *Server) restoreWithin(b *testing.B, limit time.Duration, namespaces string) {
	b.ResetTimer()
	s.Run(b, "restore", "create", "all", "--from-backup=all", "--include-namespaces="+namespaces)
	for phase := ""; phase != "Completed" && b.Elapsed() < limit; time.Sleep(250 * time.Millisecond) {
		o, _, err := s.api.Object(b.Context(), apiPath+"restores/all")
		must(b, err)
		if phase = edit.Text(o, "status", "phase"); strings.Contains(phase, "Failed") {
			b.Fatalf("the phase is %s, want Completed", phase)
		}
	}
	b.StopTimer()
	must(b, syscall.Kill(-s.PID, syscall.SIGKILL))
}

// fill creates ConfigMaps and Secrets with 1 KB of data, and every tenth object as a Deployment.
func fill(b *testing.B, s apiserver.Server, count int) (namespaces []string) {
	c := s.Client(b)
	create := func(path string, o edit.Object) error {
		_, err := c.Do(b.Context(), http.MethodPost, path, o, nil)
		return err
	}
	var group errgroup.Group
	group.SetLimit(8)
	for i := range count {
		namespace := fmt.Sprint("team-", i/objectsPerNamespace)
		if i%objectsPerNamespace == 0 {
			must(b, create("/api/v1/namespaces", edit.Object{"metadata": edit.Object{"name": namespace}}))
			namespaces = append(namespaces, namespace)
		}
		group.Go(func() error { return create(benchObject(namespace, i)) })
	}
	must(b, group.Wait())
	return namespaces
}

func benchObject(namespace string, i int) (path string, o edit.Object) {
	labels := edit.Object{"bench": strconv.Itoa(i)}
	o = edit.Object{"metadata": edit.Object{"name": fmt.Sprint("object-", i), "labels": labels}}
	if i%10 == 0 {
		o["spec"] = edit.Object{"selector": edit.Object{"matchLabels": labels}, "template": edit.Object{
			"metadata": edit.Object{"labels": labels}, "spec": edit.Object{"containers": []edit.Object{{"name": "web", "image": "web"}}}}}
		return "/apis/apps/v1/namespaces/" + namespace + "/deployments", o
	}
	data := make([]byte, 768)
	for j := range data {
		data[j] = byte(rand.Uint32())
	}
	o["data"] = edit.Object{"value": data}
	return "/api/v1/namespaces/" + namespace + []string{"/secrets", "/configmaps"}[i%2], o
}

func countObjects(b *testing.B, s apiserver.Server) (got int) {
	for _, path := range []string{"/api/v1/configmaps", "/api/v1/secrets", "/apis/apps/v1/deployments"} {
		names, err := s.Client(b).Names(b.Context(), path+"?labelSelector=bench")
		must(b, err)
		got += len(names)
	}
	return got
}

// configureSalvor prepares an encrypted vault, and returns a function that measures one command.
func configureSalvor(b *testing.B, s apiserver.Server, store *s3server.Server) func(*testing.B, ...string) {
	dir := b.TempDir()
	key, err := age.GenerateX25519Identity()
	must(b, err)
	must(b, os.Mkdir(filepath.Join(store.Root, "salvor"), 0o700))
	for name, text := range map[string]string{
		"identity": key.String(),
		"aws":      fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", s3server.AccessKey, s3server.SecretKey),
		"salvor.yaml": fmt.Sprintf(`cluster: prod
managed: {server: %[1]q, kubeconfig: %[2]s}
vault:
  recipients: [%[3]s]
  identity: %[4]s/identity
  signingKey: %[4]s/signing.key
  targets: [{name: s3, s3: {endpoint: "http://%[5]s", bucket: salvor, pathStyle: true, credentials: %[4]s/aws}}]`, s.URL, s.Kubeconfig, key.Recipient(), dir, store.Endpoint),
	} {
		must(b, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	run := func(b *testing.B, args ...string) {
		var out bytes.Buffer
		cmd := exec.Command(os.Getenv("SALVOR_BINARY"), args...)
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, []string{"HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true"}, &out, &out
		b.ResetTimer()
		cost, err := measure.Run(cmd)
		b.StopTimer()
		if err != nil {
			b.Fatalf("%v\n%s", err, &out)
		}
		b.ReportMetric(float64(cost.Anonymous)/1e6, "MB")
		b.ReportMetric(cost.CPU.Seconds(), "CPU-s")
	}
	run(b, "vault", "init")
	return run
}
