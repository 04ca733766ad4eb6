package agentsetup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestUnitText(t *testing.T) {
	text := UnitText([]string{`/srv/100% "full"`}, true)
	for _, want := range []string{unitHeader + "[Unit]", "\nExecStart=", "\nExecStart=" + Binary, `ReadWritePaths="-/srv/100%% \"full\""`, "=-" + EnvFile, "ProtectSystem=strict", "CAP_SYS_ADMIN"} {
		if strings.Count(text, want) != 1 {
			t.Errorf("want %q once in:\n%s", want, text)
		}
	}
	if strings.Contains(UnitText(nil, false), "CAP_SYS_ADMIN") {
		t.Error("an agent without drills has their capabilities")
	}
}

func TestInspectStorage(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		add, dataDir string
		want         Storage
	}{
		{"lost+found", dir + "/missing", Storage{WithEtcd: true, WithState: true}},
		{"photos", "/proc", Storage{OtherFiles: true}},
		{"vault-keys", "/proc", Storage{IsVault: true}},
	} {
		if err := os.Mkdir(filepath.Join(dir, step.add), 0o700); err != nil {
			t.Fatal(err)
		}
		if quick, err := InspectStorage(dir, step.dataDir, nil); err != nil || quick.VaultBytes != 0 {
			t.Errorf("with %s: got %+v, %v; want the vault not to be measured", step.add, quick, err)
		}
		got, err := MeasureStorage(dir, step.dataDir, []cluster.Member{{DataDir: step.dataDir}})
		if got.Space.Size == 0 || got.VaultBytes > 0 != got.IsVault {
			t.Errorf("with %s: got %+v, want the sizes of the disk and of any vault", step.add, got)
		}
		step.want.Space, step.want.VaultBytes = got.Space, got.VaultBytes
		if err != nil || got != step.want {
			t.Errorf("with %s: got %+v, %v; want %+v", step.add, got, err, step.want)
		}
	}
}
