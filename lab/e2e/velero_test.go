package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/s3server"
)

// TestVeleroVolumes backs up a local volume with Velero's node agent. It restores the backup while the pod
// exists, while only the PVC exists, and after the namespace and the disk are lost. Each time, the plan
// must predict what happens to the files.
func TestVeleroVolumes(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := cleanLab(t)
	shell := b.guideShell()
	endpoint := "http://" + b.s3.Endpoint
	b.installVelero(endpoint)
	b.addLocalVolume("old")
	b.createFrom("velero.yaml", "shop", build.WebImage())
	b.inLocalVolume("old", "mkdir images && head -c 3M /dev/urandom >images/logo && echo 42 >orders && chmod 640 orders && chown -R 1000 .")
	const listFiles = "sha256sum orders images/logo && stat -c '%n %u %a' orders images/logo"
	original := b.inLocalVolume("old", listFiles)
	wantOriginal := func(volume string) {
		t.Helper()
		b.kubectl("-n shop rollout status deployment/db --timeout=6m")
		if got := b.inLocalVolume(volume, listFiles); got != original {
			t.Errorf("volume %s has the files\n%s\nwant\n%s", volume, got, original)
		}
	}
	b.kubectl("-n shop rollout status deployment/db --timeout=6m")
	b.init()
	b.velero("backup create shop-1 --include-namespaces=shop --default-volumes-to-fs-backup --wait")
	b.expect(0, "vault status --velero s3://plane/velero?endpoint="+endpoint, "shop-1: Completed", "PVCs with data in the bucket: 1")
	b.expect(0, "volumes", "shop/data old Bound local", "velero shop-1")

	const restore = "volumes restore shop --run --yes --verbose=false"
	b.inLocalVolume("old", "rm -r images && echo 43 >orders && touch newer")
	b.expect(3, restore, "will NOT restore the files of PVC shop/data while pod shop/db-", "Only partly done")
	b.inLocalVolume("old", "grep -x 43 orders && ! test -e images")

	b.kubectl("-n shop delete deployment db --cascade=foreground --timeout=6m")
	b.expect(20, restore, "--accept-loss unknown")
	b.expect(0, restore+" --accept-loss unknown", "will OVERWRITE files in the existing PVC shop/data", "since the backup are lost")
	wantOriginal("old")
	b.inLocalVolume("old", "test -e newer")

	b.kubectl("delete namespace shop --timeout=6m")
	b.inLocalVolume("old", "rm -r images orders newer")
	b.awaitKubectl("get pv old -o jsonpath={.status.phase}", "Released")
	b.expect(0, "volumes restore shop", "will not reuse its released volume old")
	b.addLocalVolume("new")
	shell.Run(t, "lab-volume-lost")
	wantOriginal("new")
}

func (b *bench) addLocalVolume(name string) {
	b.Helper()
	b.shell(podHost, "install -d -o 1000 /mnt/disks/"+name)
	b.createFrom("velero.yaml", "volume", name)
}

// inLocalVolume runs a shell command in a volume's directory. It fails the test if the command fails.
func (b *bench) inLocalVolume(name, line string) string {
	b.Helper()
	out, err := b.on(podHost, "cd /mnt/disks/"+name+" && "+line)
	b.must(err)
	return out
}

// velero runs Velero's command line against the lab, with space-separated arguments.
func (b *bench) velero(line string) []byte {
	b.Helper()
	out, err := proc.Cmd{Args: append([]string{integration.Program(b, "velero")}, strings.Fields(line)...),
		Env: []string{"HOME=" + b.dir, "KUBECONFIG=" + state.Kubeconfig(), "AWS_EC2_METADATA_DISABLED=true"}}.Output(b.ctx)
	b.must(err)
	return out
}

// installVelero creates the server and the node agent from the manifests of `velero install`.
func (b *bench) installVelero(endpoint string) {
	b.logPodsOnFailure("velero")
	b.connectPodsToHost()
	image, credentials := b.importImage((*build.Builder).SaveVelero, podHost), filepath.Join(b.dir, "aws")
	b.must(os.WriteFile(credentials, fmt.Appendf(nil, "[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", s3server.AccessKey, s3server.SecretKey), 0o600))
	b.velero("install --crds-only")
	var list struct{ Items []fields }
	b.must(json.Unmarshal(b.velero("install --dry-run -o json --use-node-agent --use-volume-snapshots=false --image="+image+" --plugins="+image+
		" --provider=aws --bucket=plane --prefix=velero --secret-file="+credentials+
		" --backup-location-config=region=us-east-1,s3ForcePathStyle=true,s3Url="+endpoint), &list))
	var manifests strings.Builder
	for _, o := range list.Items {
		if spec := edit.Map(o, "spec", "template", "spec"); spec != nil {
			adaptVeleroPod(spec, endpoint)
		}
		if o["kind"] != "CustomResourceDefinition" {
			b.must(json.NewEncoder(&manifests).Encode(o))
		}
	}
	b.create(manifests.String())
	b.kubectl("-n velero rollout status daemonset/node-agent --timeout=6m")
	b.awaitKubectl("-n velero get backupstoragelocation default -o jsonpath={.status.phase}", "Available")
}

// adaptVeleroPod confines the AWS client to the lab's S3 server. The pods that Velero starts for data
// transfers and maintenance inherit these variables.
func adaptVeleroPod(spec fields, endpoint string) {
	container := edit.Map(edit.List(spec, "containers")[0])
	container["env"] = append(edit.List(container, "env"),
		fields{"name": "AWS_EC2_METADATA_DISABLED", "value": "true"}, fields{"name": "AWS_ENDPOINT_URL", "value": endpoint})
	if spec["initContainers"] != nil { // it would copy the plugin, which the lab's image already has
		delete(spec, "initContainers")
		container["args"] = append(edit.List(container, "args"), "--plugin-dir="+build.VeleroPluginDir)
	}
}
