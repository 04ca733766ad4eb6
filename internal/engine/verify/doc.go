// Package verify compares a recovered cluster with what its plan expects. It makes new observations
// and changes nothing; the canary write is a step of the plan. A check that cannot be made is
// unknown, and never passes.
package verify
