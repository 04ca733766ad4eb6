// Package worklist defines the objects that a plan writes, and the change to each, as plain data.
// Package recreate works them out.
package worklist
