package help

import "github.com/spf13/pflag"

// plainSwitch hides a value's method IsBoolFlag.
type plainSwitch struct{ pflag.Value }

// PlainSwitches makes pflag list boolean flags without [=true|false], until restore is called.
func PlainSwitches(sets ...*pflag.FlagSet) (restore func()) {
	original := map[*pflag.Flag]pflag.Value{}
	for _, set := range sets {
		set.VisitAll(func(f *pflag.Flag) {
			if original[f] == nil && f.Value.Type() == "bool" {
				original[f], f.Value = f.Value, plainSwitch{f.Value}
			}
		})
	}
	return func() {
		for f, value := range original {
			f.Value = value
		}
	}
}
