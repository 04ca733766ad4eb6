package cli

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func TestIntegrationEndIncludesASalvagedBackup(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	s.kill(0)
	s.putSome("never shipped")
	check(t, s.cluster.KillAll())
	s.wantRestoredRevision("newest@end", s.listedBackup(s.backUp(exit.OK)).Revision)
}

// Salvor prints the time of a backup without its milliseconds.
func TestIntegrationThePrintedTimeOfTheFirstBackupIsAccepted(t *testing.T) {
	s := newBackupOnlyFixture(t)
	var made struct{ Manifest catalog.Manifest }
	s.document(exit.OK, &made, "backup")
	s.wantRestoredRevision("newest@"+made.Manifest.Created.UTC().Format(time.RFC3339), made.Manifest.Revision)
}
