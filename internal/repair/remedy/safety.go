package remedy

import (
	"bytes"
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// checkSafe returns an error if replacing a file of p could harm the cluster. The draft already has after.
func (d *draft) checkSafe(p cluster.Program, before, after setup.Item) error {
	if before.Unknown {
		return i18n.Errorf("it is not a regular file, or cannot be read")
	}
	err := d.checkCertificates(before, after)
	if p.Link == cluster.LinkEtcd {
		err = cmp.Or(err, d.checkEtcd(p, before, after))
	}
	if p.Link == cluster.LinkAPIServer {
		err = cmp.Or(err, d.checkEncryption(p, before, after))
	}
	return err
}

func (d *draft) checkCertificates(before, after setup.Item) error {
	current, next := before.Certificate(), after.Certificate()
	switch {
	case next == nil:
	case d.Trouble.At.After(next.NotAfter):
		return i18n.Errorf("the earlier certificate has expired; run `salvor cluster certs renew`")
	case before.IsCA() && after.IsCA() && !bytes.Equal(before.Data, after.Data) && !d.addsUnusedCAs(before, after) && !(d.restoresPKI && slices.Contains(d.Trouble.ReplacedCAs, after.Name)):
		return i18n.Errorf("the CA was replaced, and other nodes may depend on the new one; see `salvor vault put-back --help`")
	case current != nil && next.NotAfter.Before(current.NotAfter) && d.sameIssuer(next, current) && d.hasKey(before):
		return i18n.Errorf("its certificate is valid until %s, and the earlier one expires sooner", current.NotAfter.Format(time.DateOnly))
	}
	return nil
}

// addsUnusedCAs reports whether a bundle is a CA's earlier file with more CAs, while the host still signs with the earlier
// one and has no certificate from the others.
func (d *draft) addsUnusedCAs(bundle, earlier setup.Item) bool {
	added := bytes.Replace(bundle.Data, bytes.TrimSpace(earlier.Data), nil, 1)
	return len(added) < len(bundle.Data) && d.hasKey(earlier) && !slices.ContainsFunc(d.record.Files(), func(f setup.Item) bool {
		now := d.host.File(f.Name)
		issued, _ := pki.Issued(now.Credential(), added)
		return issued && !now.IsCA()
	})
}

// hasKey reports whether a certificate's private key is in the file itself, or in the file for its key.
func (d *draft) hasKey(certificate setup.Item) bool {
	return certificate.Fits(certificate) || certificate.Fits(d.host.File(keyOf(certificate.Name)))
}

var (
	// dataSetting matches the settings of etcd and k3s that select, reset or encrypt the data.
	dataSetting = regexp.MustCompile(`(?im)(?:(?:data|wal)[-_]dir|force[-_]new[-_]cluster|cluster-(?:reset|init)|datastore|secrets-encryption|^token|^server|K3S_(?:TOKEN|URL)|--token|--server)\b[=: ]*[^\s"'\\]*`)
	forcesReset = regexp.MustCompile(`(?i)force[-_]new[-_]cluster|cluster-reset`)
	imageMinor  = regexp.MustCompile(`(?:etcd|kube-[a-z-]+):v?\d\.(\d+)\.`)
)

// checkEtcd refuses a definition with which etcd would start on other data, reset its cluster or be downgraded.
func (d *draft) checkEtcd(p cluster.Program, before, after setup.Item) error {
	settings := func(i setup.Item) []string {
		return slices.Sorted(slices.Values(dataSetting.FindAllString(string(comment.ReplaceAll(i.Data, nil)), -1)))
	}
	otherData := i18n.Errorf("etcd could start on other data than it last used")
	switch {
	case after.Absent && p.Manifest != "": // a stray manifest may be the one that etcd runs with
		before, after = d.host.File(after.Name), d.file(p.Manifest)
	case before.Lost() && p.Unit != "" && len(settings(after)) > 0 && !d.namesDataDir(after):
		return otherData
	case before.Lost():
		before = after
	}
	// Settings that only lead etcd away from its data may go. Any others may select the data that is wanted.
	leadAway := !d.Trouble.UnsafeStart.IsZero() && !d.Trouble.OtherData
	keepsData := slices.Equal(settings(before), settings(after)) && !d.startsElsewhere(before)
	if !leadAway && !keepsData || forcesReset.MatchString(strings.Join(settings(after), " ")) {
		return otherData
	}
	if m, isPod := d.podMember(); isPod {
		if err := d.host.Config.CheckStart(m.Name, startup.NextWithManifest(m, after.Data)); err != nil {
			return i18n.Errorf("%w: %w", otherData, err)
		}
	}
	if minor := minorOf(after); minor > 0 && minor < max(minorOf(before), d.Trouble.EtcdMinor) {
		return i18n.Errorf("that would downgrade etcd")
	}
	return nil
}

// namesDataDir reports whether a file has the path of a member's data dir.
func (d *draft) namesDataDir(file setup.Item) bool {
	return slices.ContainsFunc(d.host.Config.Members, func(m cluster.Member) bool {
		return m.Host == d.host.Name && slices.Contains(words(string(file.Data)), strings.ToLower(filepath.Clean(m.DataDir)))
	})
}

// minorOf returns the minor version of the image in a file, or 0.
func minorOf(i setup.Item) (minor int) {
	if m := imageMinor.FindSubmatch(i.Data); m != nil {
		minor, _ = strconv.Atoi(string(m[1]))
	}
	return minor
}

// checkEncryption refuses a change after which the API server lacks a key that the data may use.
func (d *draft) checkEncryption(p cluster.Program, before, after setup.Item) error {
	config := d.file(d.encryptionConfig(p))
	had := encryptionSetting.Find(before.Data)
	changesFlag := had != nil && !bytes.Equal(had, encryptionSetting.Find(after.Data))
	definitionLost := before.Lost() && (after.Name == p.Manifest || bytes.Contains(after.Data, []byte("--etcd-servers")))
	if after.Name != config.Name && !changesFlag && !definitionLost {
		return nil
	}
	data, err := d.stored(allObjects)
	if err != nil && before.Lost() && !p.Running() {
		return nil // neither a file nor a process has a key to drop
	}
	if err != nil {
		return i18n.Errorf("it is unknown which encryption keys the data uses: %w", err)
	}
	return data.checkKeys(config.Data)
}

var securitySetting = regexp.MustCompile(`(?i)[\w-]*(anonymous|authoriz|authentic|admission|audit|encryption|oidc|tls-?(min|cipher)|profiling|client-ca|cert-auth|protect-?kernel|read-?only-?port|seccomp|selinux)[\w-]*`)

// warnings returns what the operator must know about replacing a file.
func warnings(before, after setup.Item, now time.Time) (all []i18n.Text) {
	var undone []string
	for line := range strings.Lines(string(comment.ReplaceAll(before.Data, nil))) {
		for _, setting := range strings.Split(line, " --") {
			name, _, _ := strings.Cut(strings.ReplaceAll(setting, ":", "="), "=")
			if name = securitySetting.FindString(name); name != "" && !bytes.Contains(after.Data, []byte(strings.Trim(setting, " -\"\r\n"))) {
				undone = append(undone, strings.TrimLeft(name, "-"))
			}
		}
	}
	_, err := staticpod.Read(before.Data)
	if isStray := after.Absent && err == nil; len(undone) > 0 && !isStray && !before.IsPEM() {
		all = append(all, i18n.Textf("This undoes a security setting in %s: %s.", after.Name, strings.Join(slices.Compact(undone), ", ")))
	}
	if minor := minorOf(after); minor > 0 && minor < minorOf(before) {
		all = append(all, i18n.Textf("%s goes back to an older minor version.", after.Name))
	}
	const soon = 30 * 24 * time.Hour
	if c := after.Certificate(); c != nil && c.NotAfter.Before(now.Add(soon)) {
		all = append(all, i18n.Textf("The certificate in %s expires on %s. Run `salvor cluster certs renew` afterwards.", after.Name, c.NotAfter.Format(time.DateOnly)))
	}
	return all
}
