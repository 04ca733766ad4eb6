// Package execute performs the actions of package action on the local host. Each action has an
// executor, with a check of whether it has taken effect and its implementation. The check changes
// nothing. The implementation is idempotent, so it can be repeated even after a crash halfway through.
// Files are moved aside, not deleted, until action.Discard cleans up.
package execute
