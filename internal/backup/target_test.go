package backup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/s3server"
)

func TestParseTargetDefaultEndpoint(t *testing.T) {
	s3server.IsolateAWS(t)
	for _, c := range []struct{ name, value, options, want string }{ // each overrides those before it
		{"AWS_REGION", "", "", "https://s3.amazonaws.com"},
		{"AWS_DEFAULT_REGION", "cn-north-1", "", "https://s3.cn-north-1.amazonaws.com.cn"},
		{"AWS_REGION", "eu-west-1", "", "https://s3.eu-west-1.amazonaws.com"},
		{"AWS_REGION", "eu-west-1", "?region=us-west-2", "https://s3.us-west-2.amazonaws.com"},
		{"AWS_ENDPOINT_URL", "https://all", "", "https://all"},
		{"AWS_ENDPOINT_URL_S3", "https://s3", "", "https://s3"},
		{"AWS_ENDPOINT_URL_S3", "https://s3", "?endpoint=https://own", "https://own"},
	} {
		t.Setenv(c.name, c.value)
		if got, err := ParseTarget("s3://b/p"+c.options, 1); err != nil || got.S3.Endpoint != c.want {
			t.Errorf("%+v: got %+v, %v", c, got.S3, err)
		}
	}
}

func TestParseTargetHidesPassword(t *testing.T) {
	for _, text := range []string{"s3://k:hunter@b", "n=s3://k:a/hunter@b", "s3://k:1/hunter@b", "sftp://u:a@hunter@h/p", "host://u:hunter@h/p", "s3://b?endpoint=https://k:hunter@h"} {
		if _, err := ParseTarget(text, 1); err == nil || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestTargetsOfGoneHostsAreLeftOut(t *testing.T) {
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "a", Via: cluster.ViaSSH, Gone: true}, {Name: "b", Via: cluster.ViaSSH}},
		Vault: &cluster.Vault{Targets: []cluster.VaultTarget{{Name: "own", Dir: "/x", Hosts: []string{"a"}}, {Name: "shared", Dir: "/y", Hosts: []string{"a", "b"}}}}}
	if v, err := OpenVault(cfg, Options{}); err != nil || len(v.Targets) != 1 || v.Targets[0].Name() != "shared" {
		t.Errorf("got %+v, %v", v, err)
	}
	cfg.Hosts[1].Gone = true
	if _, err := OpenVault(cfg, Options{}); !strings.Contains(fmt.Sprint(err), "gone") {
		t.Errorf("got %v", err)
	}
}

func TestArgumentKeepsHosts(t *testing.T) {
	text := cluster.VaultTarget{Dir: "/mnt/a=b", Hosts: []string{"a", "b"}}.Argument()
	if got, err := ParseTarget(text, 1); err != nil || got.Dir != "/mnt/a=b" || strings.Join(got.Hosts, " ") != "a b" {
		t.Errorf("%s: got %+v, %v", text, got, err)
	}
}

func TestParseTargetAddressingAndLock(t *testing.T) {
	for options, want := range map[string]string{
		"pathStyle=false":               "PathStyle:false HostStyle:false",
		"hostStyle=true":                "HostStyle:true",
		"hostStyle=true&pathStyle=true": "not both",
		"lock=compliance":               "Lock:compliance",
		"lock=true":                     "unknown lock mode",
	} {
		parsed, err := ParseTarget("s3://b?endpoint=https://h&"+options, 1)
		if got := fmt.Sprintf("%+v %v", parsed.S3, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", options, got, want)
		}
	}
}
