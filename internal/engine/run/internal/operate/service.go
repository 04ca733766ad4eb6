package operate

import "context"

// StartService enables a unit and restarts it with its current definition.
func StartService(ctx context.Context, unit string) error {
	if err := ReloadUnits(ctx); err != nil {
		return err
	}
	if err := systemctl(ctx, "enable", "--force", unit); err != nil { // --force replaces the link to a packaged unit
		return err
	}
	return systemctl(ctx, "restart", unit)
}

// StopService stops and disables a unit.
func StopService(ctx context.Context, unit string) error {
	return systemctl(ctx, "disable", "--now", unit)
}
