// Package command implements Salvor's commands, each in files that are named after it. A command parses
// its flags, calls package workflow and prints the result. Package cli arranges the commands in a tree.
package command
