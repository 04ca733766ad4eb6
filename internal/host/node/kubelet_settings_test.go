package node

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// TestReadKubelet reads settings from the unit's flags and environment files, the configuration file
// and its drop-ins.
func TestReadKubelet(t *testing.T) {
	const unit = "[Service]\nExecStart=/usr/bin/kubelet\n"
	const dropIn = "[Service]\nEnvironment=\"KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml\"\nEnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env\n" +
		"EnvironmentFile=-/etc/sysconfig/kubelet\nExecStart=\nExecStart=/usr/bin/kubelet $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS\n"
	rpm := map[string]string{
		"usr/lib/systemd/system/kubelet.service":                   unit,
		"usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf": dropIn,
		"var/lib/kubelet/config.yaml":                              "staticPodPath: /etc/kubernetes/manifests\nauthentication: {x509: {clientCAFile: /etc/kubernetes/pki/ca.crt}}\n",
		"etc/default/kubelet":                                      "KUBELET_EXTRA_ARGS=--pod-manifest-path=/of/another/system\n",
	}
	const main, more = "/var/lib/kubelet/config.yaml", "/etc/kubernetes/kubelet.conf.d"
	for what, c := range map[string]struct {
		files map[string]string
		want  KubeletSettings
	}{
		"none":            {nil, KubeletSettings{}},
		"a configuration": {rpm, KubeletSettings{StaticPodPath: "/etc/kubernetes/manifests", ClientCA: "/etc/kubernetes/pki/ca.crt", Files: []string{main}, Found: true}},
		"flags in /etc/sysconfig": {map[string]string{"etc/sysconfig/kubelet": "KUBELET_EXTRA_ARGS=\"--pod-manifest-path=/srv/pods/ --hostname-override=N\"\n"},
			KubeletSettings{StaticPodPath: "/srv/pods", Name: "N", ClientCA: "/etc/kubernetes/pki/ca.crt", Files: []string{main}, Found: true}},
		"drop-ins, the last of which wins": {map[string]string{
			"etc/sysconfig/kubelet":                         "KUBELET_EXTRA_ARGS=--config-dir=" + more + "\n",
			"etc/kubernetes/kubelet.conf.d/10-a.conf":       "staticPodPath: /a\ncontainerRuntimeEndpoint: unix:///run/crio/crio.sock\n",
			"etc/kubernetes/kubelet.conf.d/20-b.conf":       "staticPodPath: pods\n",
			"etc/kubernetes/kubelet.conf.d/30-c.conf.yaml":  "staticPodPath: /c\n",
			"etc/kubernetes/kubelet.conf.d/below/11-d.conf": "authentication: {x509: {clientCAFile: /d/ca.crt}}\n",
		}, KubeletSettings{StaticPodPath: more + "/pods", Runtime: "unix:///run/crio/crio.sock", ClientCA: "/d/ca.crt",
			Files: []string{main, more + "/10-a.conf", more + "/20-b.conf", more + "/below/11-d.conf"}, Found: true}},
	} {
		root := t.TempDir()
		for name, text := range c.files {
			nodetest.Write(t, filepath.Join(root, name), text)
		}
		if c.files != nil {
			for name, text := range rpm {
				nodetest.Write(t, filepath.Join(root, name), text)
			}
		}
		got := ReadKubelet(root, "n", "")
		if got.Found && got.Flags["config"] != main {
			t.Errorf("%s: flags %v", what, got.Flags)
		}
		got.Flags = nil
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	root := t.TempDir()
	nodetest.Write(t, filepath.Join(root, "etc/sysconfig/kubelet"), "KUBELET_EXTRA_ARGS=--pod-manifest-path=/srv/pods\n")
	if k := ReadKubelet(root, "n", ""); k.StaticPodPath != "/srv/pods" {
		t.Errorf("without a unit: %+v", k)
	}
}
