// Package plan turns facts and a diagnosis into a Plan: typed steps that an operator can review and
// that package run executes unchanged. It does no I/O, so the same input produces the same plan,
// byte for byte. Times, random tokens and case names are passed in through Choices.
package plan
