package i18n

import (
	"slices"
	"strings"
)

// afterOne adapts the English text that follows a count of 1 in a format: " running pods are" becomes
// " running pod is". It knows only the words listed in this file, and returns other text unchanged.
//
// This is done when a message is rendered, because a stored message has one key for every count.
// Use [Plural] if more of a sentence depends on the count.
func afterOne(text string) string {
	words := strings.Split(text, " ")
	i := slices.IndexFunc(words, func(w string) bool { return w != "" && !isModifier(w) })
	if i < 1 {
		return text
	}
	noun := strings.TrimRight(words[i], ".,:;)\n")
	one, ok := singularNoun(noun)
	if !ok {
		return text
	}
	punctuation := words[i][len(noun):]
	words[i] = one + punctuation
	if punctuation == "" {
		conjugate(words[i+1:])
	}
	return strings.Join(words, " ")
}

// conjugate puts the verb at the start of the words after a noun into the singular.
func conjugate(words []string) {
	for i, word := range words {
		verb := strings.TrimRight(word, ".,:;)\n")
		if one, ok := singularVerb(verb); ok {
			words[i] = one + word[len(verb):]
			return
		}
		if !listed(word, "that in the data salvor.yaml every cluster has kubeadm created") { // as in "nodes in the data are"
			return
		}
	}
}

func listed(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

func isModifier(word string) bool {
	return listed(word, `API WAL acknowledged admission consecutive control damaged distinct etcd extra
		installed later leader leaf live log more new other overflow plane public ready released running
		server snapshot stored such unfinished voting`)
}

func singularNoun(word string) (string, bool) {
	switch word {
	case "copies", "entries", "policies":
		return strings.TrimSuffix(word, "ies") + "y", true
	case "addresses":
		return "address", true
	case "media":
		return "medium", true
	}
	return strings.TrimSuffix(word, "s"), listed(word, `APIs CAs CRDs CronJobs CustomResourceDefinitions IDs
		Jobs PVCs PersistentVolumeClaims PersistentVolumes Services VolumeAttachments WALs attempts
		autoscalers backups bytes cases certificates changes checks chunks clusters days digests facts
		failures fields files findings hosts inodes keys kinds kubelets leases locations members namespaces
		nodes notices objects observations others pages pieces places pods records replicas revisions servers
		sources steps stores targets times values versions voters waves webhooks workers writes`)
}

func singularVerb(word string) (string, bool) {
	switch word {
	case "are":
		return "is", true
	case "were":
		return "was", true
	case "have":
		return "has", true
	case "apply", "deny":
		return strings.TrimSuffix(word, "y") + "ies", true
	}
	return word + "s", listed(word, "belong exceed expire hold look respond")
}
