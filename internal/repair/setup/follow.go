package setup

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// This file decides when a changed file or setting becomes the good one.

const (
	// startError is by how much a process's start time can be too early: the kernel gives the boot time in seconds.
	startError = time.Second
	// TrialPeriod is how long a node must work with a change before that counts as good. It exceeds
	// the four minutes after which kubeadm's startup probe ends a container.
	TrialPeriod = 5 * time.Minute
)

// proven returns the versions that a program is known to work with.
func proven(p cluster.Program, all []Versions, inUse int, now time.Time) (items []Item) {
	wasRead := func(v Versions) bool {
		notLoaded := p.NeedsReload && strings.Contains(v.Now.Name, "/systemd/")
		return !notLoaded && v.Now.Changed.Before(p.Since.Add(startError)) || isRotated(v.Now)
	}
	// The record of another version is no baseline, so there is nothing to protect by waiting.
	upgraded := slices.ContainsFunc(all, func(v Versions) bool { return v.IsUpgrade(p) && wasRead(v) })
	passedTrial := now.Sub(p.Since) >= TrialPeriod || p.Name == cluster.Kubectl || upgraded
	allProven := true
	for _, v := range all {
		switch changed := v.Good.Unknown || v.Differ(); {
		case wasRead(v) && (v.Good.Unknown || v.Differ() && passedTrial):
			items = append(items, v.Now)
		case changed && isSettled(v, now) && isReloaded(v, all, now):
			items = append(items, reloaded(v))
		default:
			if !changed && wasRead(v) && passedTrial {
				v.Good.AtStart = nil
			}
			items, allProven = append(items, v.Good), allProven && !v.Differ()
		}
	}
	if allProven { // no recorded file refers to the others any more
		return items[:inUse]
	}
	return items
}

// isSettled reports whether the node has worked with a version for long enough, or has no other.
func isSettled(v Versions, now time.Time) bool {
	return v.Good.Unknown || !v.Differ() || now.Sub(v.Now.Changed) >= TrialPeriod
}

// reloadedKind matches the API server's configurations that it watches. It can be told to watch the
// encryption keys, and a key that is missing from the record does more harm than one that is not used yet.
var reloadedKind = regexp.MustCompile(`(?m)^\W*kind\W+(Authentication|Authorization|Encryption)Configuration\b`)

// isReloaded reports whether the current version of a file takes effect without a restart, and is fit
// to be used. A program that cannot load a file goes on with the old one, so a working node proves little.
func isReloaded(v Versions, all []Versions, now time.Time) bool {
	usable := func(certificate, key Versions) bool {
		return isSettled(certificate, now) && isSettled(key, now) && certificate.Now.Fits(key.Now) && now.Before(certificate.Now.Certificate().NotAfter)
	}
	switch {
	case IsNetworkConfig(v.Now): // the node is Ready, so a configuration that is gone is not needed
		return true
	case !v.Now.IsFile() || v.Now.Lost() || v.Now.Unknown:
		return false
	case v.Now.Name == HostsFile || IsResolvConf(v.Now):
		return true
	case v.Now.IsCA():
		return !v.ReplacesCA()
	case v.Now.IsPEM():
		return slices.ContainsFunc(all, func(other Versions) bool { return other.Now.IsPEM() && (usable(v, other) || usable(other, v)) })
	case v.Good.IsKubeconfig(): // it is not reloaded, but a renewal needs no proof, and the old certificate will expire
		return v.Renewed().Digest() == v.Now.Digest()
	}
	_, err := staticpod.Fields(v.Now.Data)
	return err == nil && reloadedKind.Match(v.Now.Data)
}

// reloaded returns the item to record for a file that was reloaded.
func reloaded(v Versions) Item {
	if reloadedKind.Match(v.Good.Data) || v.Good.IsCA() { // the program may have rejected it, which shows only at its next start
		if v.Now.AtStart = v.Good.AtStart; v.Now.AtStart == nil {
			v.Now.AtStart = &v.Good
		}
	}
	return v.Now
}

// isRotated reports whether a file is a client certificate that the kubelet has issued and loaded by itself.
func isRotated(i Item) bool {
	return strings.HasPrefix(filepath.Base(i.Name), "kubelet-client-") && (i.Link != "" || i.Fits(i))
}

// IsNetworkConfig reports whether a file belongs to a CNI plugin, which changes it while the kubelet runs.
func IsNetworkConfig(i Item) bool { return strings.HasPrefix(i.Name, "/etc/cni/") }

// IsResolvConf reports whether a file lists name servers, which DHCP and network managers change at any time.
func IsResolvConf(i Item) bool { return strings.HasSuffix(i.Name, "resolv.conf") }

// IsUpgrade reports whether the versions show that a program is another release than the recorded one.
func (v Versions) IsUpgrade(p cluster.Program) bool {
	if v.Now.Name != p.Manifest {
		return v.Now.Name == versionName(p) && v.Differ()
	}
	if bytes.Equal(v.Good.Data, v.Now.Data) {
		return false
	}
	good, now := staticpod.Tag(staticpod.Image(v.Good.Data)), staticpod.Tag(staticpod.Image(v.Now.Data))
	return good != "" && now != "" && good != now
}
