package remedy

import (
	"bytes"
	"path/filepath"
	"regexp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

const encryptionFlag = "encryption-provider-config"

var encryptionSetting = regexp.MustCompile(`--` + encryptionFlag + `[= ]["']?(/[\w.@+/-]+)`)

// encryptionConfig returns the host path of the API server's encryption configuration after the remedy, or "".
func (d *draft) encryptionConfig(p cluster.Program) string {
	if pod, err := staticpod.Read(d.file(p.Manifest).Data); err == nil {
		if name, mounted := pod.Main().OnHost(cmdline.Flags(pod.Main().Argv())[encryptionFlag]); mounted {
			return name
		}
		return ""
	}
	for _, f := range append(d.host.Files(p), d.files...) {
		if m := encryptionSetting.FindSubmatch(comment.ReplaceAll(d.file(f.Name).Data, nil)); m != nil {
			return string(m[1])
		}
	}
	return ""
}

// findEncryptionConfig adds a lost --encryption-provider-config, if a file that the pod can see decrypts the data.
func (d *draft) findEncryptionConfig(p cluster.Program) {
	manifest := d.file(p.Manifest)
	pod, err := staticpod.Read(manifest.Data)
	if err != nil || bytes.Contains(comment.ReplaceAll(manifest.Data, nil), []byte(encryptionFlag+"=")) {
		return
	}
	if !logscan.FailsToDecrypt(d.evidence(p)) {
		return
	}
	data, _ := d.stored(allSecrets)
	if len(data.encrypted) == 0 {
		return
	}
	for _, name := range d.host.Glob("/etc/kubernetes/*", "/etc/kubernetes/*/*", "/etc/kubernetes/*/*/*") {
		if !staticpod.IsManifestName(name) && filepath.Ext(name) != ".conf" || data.checkKeys(d.file(name).Data) != nil {
			continue
		}
		flag := "--" + encryptionFlag + "=" + name
		text, _, err := staticpod.WithFlags(manifest.Data, func(string) bool { return false }, []string{flag})
		if onHost, mounted := pod.Main().OnHost(name); err == nil && (!mounted || onHost != name) {
			text, err = staticpod.WithFile(text, "encryption-provider-config", name)
		}
		if err == nil {
			d.write(p, i18n.Textf("add %s, whose keys decrypt the data", flag), manifest.With(text))
			return
		}
	}
	d.Manual = append(d.Manual, i18n.Textf("Add --%s to %s: %v, and no file in /etc/kubernetes has it.", encryptionFlag, p.Manifest, data.checkKeys(nil)))
}
