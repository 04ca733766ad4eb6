package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// KindBuildMember is the Kind of BuildMember.
const KindBuildMember Kind = "build-member"

// BuildMember builds a member's new data dir from an image, next to the old one.
type BuildMember struct {
	Member string `json:"member"`
	// Image is the snapshot file to read, and Dir is the data dir to write.
	Image          string   `json:"image"`
	Dir            string   `json:"dir"`
	WALDir         string   `json:"walDir,omitempty"`
	Name           string   `json:"name"`
	PeerURLs       []string `json:"peerURLs"`
	InitialCluster string   `json:"initialCluster"`
	// Token is the cluster token.
	Token string `json:"token"`
	// Bump is the number added to the image's revision.
	Bump int64 `json:"bump"`
	// OwnerFrom is the directory whose owner and mode the new data dir gets.
	OwnerFrom string `json:"like,omitempty"`
	// Target is the etcd minor version to write the data for, such as "3.5". If it is absent, the
	// versions recorded in the image are kept.
	Target string `json:"target,omitempty"`
	// Edits are applied on top of the image, one revision each.
	Edits []edit.Edit `json:"edits,omitempty"`
	// Prefix is the --etcd-prefix of the edited objects, with a trailing slash. It is absent for /registry.
	Prefix kube.Prefix `json:"prefix,omitempty"`
	// Reregister lists the nodes whose stored passwords are deleted, so that they can register after a
	// reinstallation. It applies to embedded members.
	Reregister []string `json:"reregister,omitempty"`
	// KeepNodes cancels the deletion of the Nodes of embedded members, which would remove those members.
	KeepNodes bool `json:"keepNodes,omitempty"`
	// Seed is set if the member starts alone, and the others join it.
	Seed *Seed `json:"seed,omitempty"`
}

// Seed says where the first member of a cluster gets its data.
type Seed struct {
	// Files are the db and the WAL of a stopped member. If they are absent, the source is the image.
	Files *cluster.MemberFiles `json:"files,omitempty"`
	// MoveImage is true if the image was fetched for this case, and becomes the db.
	MoveImage bool `json:"moveImage,omitempty"`
}

// Kind implements Action.
func (BuildMember) Kind() Kind { return KindBuildMember }

// Risk implements Action.
func (BuildMember) Risk() Risk { return RiskNone }

// Traits implements Action.
func (a BuildMember) Traits() Traits {
	if a.Seed != nil {
		return Traits{ReadsMemberFiles: true}
	}
	return Traits{ReadsMemberFiles: true, Optional: OptionalWithQuorum}
}

// Text implements Action.
func (a BuildMember) Text() i18n.Text {
	return i18n.New("action.build-member",
		"Build a new data dir for %s next to the old one: %s", a.Member, a.Dir)
}
