package command

import (
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/workflow/protect"
)

func (o *protectOptions) mayAsk(ui *console.UI) bool {
	return ui.Interactive() && !o.task.Preapproved()
}

// askForSettings asks for what the flags lack.
func (o *protectOptions) askForSettings(ctx context.Context, ui *console.UI, cfg cluster.Config) error {
	if cfg.Vault == nil {
		if err := o.askForFirstSettings(ctx, ui, cfg); err != nil {
			return err
		}
	}
	if o.mayAsk(ui) && slices.ContainsFunc(o.Targets, func(text string) bool { return lacksAccessKey(text, cfg) }) {
		return o.askForAccessKey(ctx, ui)
	}
	return nil
}

// askForFirstSettings asks for what a cluster's first setup lacks.
func (o *protectOptions) askForFirstSettings(ctx context.Context, ui *console.UI, cfg cluster.Config) error {
	if len(o.Targets) == 0 && o.mayAsk(ui) {
		question := i18n.Textf("Where to store backups (s3://BUCKET/PREFIX or a directory on the nodes): ")
		if cfg.Managed != nil {
			question = i18n.Textf("Where to store backups (s3://BUCKET/PREFIX): ")
		}
		err := o.ask(ctx, ui, question, func(answer string) { o.Targets = strings.Fields(answer) })
		if err == nil && len(o.Targets) > 0 && o.Webhook == "" {
			err = o.ask(ctx, ui, i18n.Textf("Webhook URL for alerts (Enter for none): "), func(answer string) { o.Webhook = answer })
		}
		if err != nil {
			return err
		}
	}
	if len(o.Targets) == 0 {
		return exit.Usagef("no place for the backups: pass --target s3://BUCKET/PREFIX or --target DIRECTORY")
	}
	return nil
}

// ask repeats a question until set has stored a valid answer.
func (o *protectOptions) ask(ctx context.Context, ui *console.UI, question i18n.Text, set func(string)) error {
	for {
		answer, err := ui.Ask(ctx, question)
		if err != nil {
			return err
		}
		set(answer)
		if err = o.validate(); err == nil {
			return nil
		}
		ui.Progressf("%v", err)
	}
}

// lacksAccessKey reports whether a target is a new bucket without credentials for the agents.
func lacksAccessKey(target string, cfg cluster.Config) bool {
	t, _ := protect.ParseTarget(target) // it has been validated
	isSame := func(other cluster.VaultTarget) bool {
		return protect.Location(other) == protect.Location(t) && !protect.NeedsAccessKey(other)
	}
	return protect.NeedsAccessKey(t) && (cfg.Vault == nil || !slices.ContainsFunc(cfg.Vault.Targets, isSame))
}

func (o *protectOptions) askForAccessKey(ctx context.Context, ui *console.UI) error {
	id, err := ui.Ask(ctx, i18n.Textf("S3 access key ID for the agents: "))
	if err != nil {
		return err
	}
	secret, err := ui.PassphrasePrompt()(ui.Sprintf("S3 secret access key: "))
	o.AccessKey = s3.Key{ID: id, Secret: strings.TrimSpace(string(secret)), Origin: i18n.Textf("the prompt")}
	return err
}
