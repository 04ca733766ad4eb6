// Package run executes a plan. It is the only package that changes hosts. Before each action, it
// checks whether the action has already taken effect. It writes to the journal before and after the
// action, fsyncs it, and mirrors it to every host that the plan touches. A run can therefore be
// killed at any point and resumed, even from a mirror.
package run
