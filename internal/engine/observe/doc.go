// Package observe collects cluster.Facts on the coordinator. It asks every host for its facts, which
// package local reads there, asks again where one sample could mislead, compares the members' hashes,
// and probes the API servers from outside. It only reads. Anything that cannot be read becomes an
// unknown fact with a reason, and never fails the observation.
package observe
