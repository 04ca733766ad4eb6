// Package action defines the operations that a plan's steps can perform on a host. Each action is a
// type with its parameters, its description and its risk. The package is plain data and does no I/O:
// package run/execute checks and performs the actions.
package action
