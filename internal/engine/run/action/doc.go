// Package action has everything that a step of a plan can do to a machine: one
// type an action, with its data, its words, what it takes to undo it, whether it has
// happened and how it is done. Looking changes nothing; doing may be repeated at any
// point, also after a crash in its middle. Nothing here deletes what it did not make.
package action
