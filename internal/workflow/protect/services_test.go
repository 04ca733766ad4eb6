package protect

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

func TestNamedProfileIsInstalledAndShown(t *testing.T) {
	s, file := fresh(t), filepath.Join(t.TempDir(), "credentials")
	must(t, os.WriteFile(file, []byte("[salvor]\naws_access_key_id = BUCKET1234\naws_secret_access_key = narrow\n"), 0o600))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	s.Config.Vault.Targets[0].S3.Profile = "salvor"
	apply(t, s, Request{})
	if got := string(s.agents[0].Files[onHosts("s3.credentials")].Data); !strings.Contains(got, "narrow") {
		t.Errorf("got %q, want the profile's key instead of the environment's", got)
	}
	if got, want := fmt.Sprint(s.AccessKeys), "[…1234 from the AWS profile salvor, for s3://bucket/]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWebhookFormatFollowsURL(t *testing.T) {
	const workflow = "https://prod-1.westus.logic.azure.com:443/workflows/1"
	for _, c := range []struct {
		url         string
		given, want cluster.WebhookFormat
	}{
		{workflow, "", cluster.Teams},
		{workflow, OwnFormat, ""},
		{"https://a.environment.api.powerplatform.com/powerautomate", "", cluster.Teams},
		{"https://events.eu.pagerduty.com/v2/enqueue?routing_key=K", "", cluster.PagerDuty},
		{"https://logic.azure.com.example/", "", ""},
	} {
		s := fresh(t)
		must(t, s.complete(Request{Webhook: c.url, WebhookFormat: c.given}))
		if got := s.Config.Backup.WebhookFormat; got != c.want {
			t.Errorf("%s: got %q, want %q", c.url, got, c.want)
		}
	}
}

func TestIncompleteServiceSettingsAreRefused(t *testing.T) {
	for want, r := range map[string]Request{
		"routing_key=KEY": {Webhook: "http://127.0.0.1:1/v2/enqueue"},
		"lock=governance": {LockFor: time.Hour},
		"--lock-for":      {Targets: []string{"s3://bucket?endpoint=http://127.0.0.1:1&lock=compliance"}},
	} {
		if err := fresh(t).complete(r); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want advice with %s", err, want)
		}
	}
}

func TestUnreachableTargetSuggestsProxy(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	err := Check(t.Context(), nil, s.Config, agentsetup.CheckTargets)
	if hint := i18n.Hint(err).String(); !strings.Contains(hint, agentsetup.EnvFile) {
		t.Errorf("got %v with the hint %q, want one that names %s", err, hint, agentsetup.EnvFile)
	}
}
