// Command setup builds the servers that the tests run, so that no test waits for a
// compiler: the newest etcd and an S3 server. With -integration it also
// builds Kubernetes and the old etcds, and installs Debian and conda-forge
// packages. Cached binaries are not rebuilt.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/moto"
	"github.com/salvor-project/salvor/test/s3server"
)

func main() {
	integration := flag.Bool("integration", false, "also set up the integration tests")
	flag.Parse()
	if err := setUp(context.Background(), *integration); err != nil {
		fmt.Fprintln(os.Stderr, "set up the tests:", err)
		os.Exit(1)
	}
}

func setUp(ctx context.Context, integration bool) error {
	b, err := build.New(tell.New(os.Stderr))
	if err != nil {
		return err
	}
	if err := etcds.Prepare(ctx, b, etcds.V3_7); err != nil {
		return err
	}
	if _, err := b.Program(ctx, s3server.Program); err != nil || !integration {
		return err
	}
	err = b.Install(ctx, []build.Package{
		{Name: "age", Program: "age"},
		{Name: "bzip2", Program: "bzip2"},
		{Name: "chromium", Program: "chromium"},
		{Name: "dbus-daemon", Program: "dbus-daemon"},
		{Name: "gpg", Program: "gpg"},
		{Name: "haproxy", Program: "/usr/sbin/haproxy"},
		{Name: "iproute2", Program: "ip"},
		{Name: "iptables", Program: "iptables"},
		{Name: "mariadb-server", Program: "/usr/sbin/mariadbd"},
		{Name: "nftables", Program: "nft"},
		{Name: "nut-server", Program: "/lib/nut/upsd"},
		{Name: "postgresql", Program: "pg_ctlcluster"},
		{Name: "prometheus", Program: "promtool"},
		{Name: "prometheus-alertmanager", Program: "prometheus-alertmanager"},
		{Name: "python3-firewall", Program: "/usr/lib/python3/dist-packages/firewall"},
		{Name: "python3-nftables", Program: "/usr/lib/python3/dist-packages/nftables"},
		{Name: "runc", Program: "runc"},
		{Name: "xz-utils", Program: "xz"},
		{Name: "zip", Program: "zip"},
		{Name: "zstd", Program: "zstd"},
	})
	if err != nil {
		return err
	}
	for _, name := range []string{"firewalld", "ufw"} { // installed, they could filter this machine's traffic
		if _, err := b.Unpack(ctx, name); err != nil {
			return err
		}
	}
	if err := etcds.Prepare(ctx, b, append(etcds.All(), etcds.V3_7_3)...); err != nil {
		return err
	}
	for name, version := range map[string]string{"kubernetes-server": apiserver.V1_23.Release(), "moto": moto.Version, "awscli": moto.CLIVersion,
		"kubernetes-helm": build.HelmVersion} {
		if _, err := b.Conda(ctx, name, version); err != nil && !errors.Is(err, build.ErrNoMicromamba) {
			return err
		}
	}
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "kubeadm", "containerd", "containerd-shim-runc-v2", "ctr"} {
		if _, err := b.Program(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
