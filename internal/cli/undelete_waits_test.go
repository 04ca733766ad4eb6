package cli

import (
	"net/http"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
)

// No controller runs, so the quota never takes effect.
func TestIntegrationUndeleteReportsAQuotaThatIsNotInEffect(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	const quotas, sets = "/api/v1/namespaces/limited/resourcequotas", "/apis/apps/v1/namespaces/limited/replicasets"
	s.post(`
- /api/v1/nodes: {metadata: {name: n1}}
- /api/v1/namespaces: {metadata: {name: limited}}
- ` + sets + `: {metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: i}]}}}}
- ` + quotas + `: {metadata: {name: pods}, spec: {hard: {pods: "2"}}}`)
	s.send(http.MethodDelete, quotas+"/pods", nil)
	s.send(http.MethodDelete, sets+"/web", nil)
	s.wantOutput(exit.Findings, "undelete --yes -n limited rs,quota", "was not in effect")
}
