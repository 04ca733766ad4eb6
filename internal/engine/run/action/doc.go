// Package action defines the operations that a plan's steps can perform on a host. Each action is a
// type with its parameters, its description, its risk, a check of whether it has taken effect, and its
// implementation. The check changes nothing. The implementation is idempotent, so it can be repeated
// even after a crash halfway through. Files are moved aside, not deleted, until Discard cleans up.
package action
