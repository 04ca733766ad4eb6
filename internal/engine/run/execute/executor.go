package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// executor checks and performs one action. Each executor embeds its action.
type executor interface {
	action.Action
	// done checks whether the action has taken effect. It changes nothing. It always returns No for
	// most waits and tests, because an earlier result says nothing about the present.
	done(context.Context, Env) (action.State, any, error)
	// do performs the action. It is idempotent.
	do(context.Context, Env, Progress) (any, error)
}

// executorOf returns the executor of an action.
func executorOf(a action.Action) (executor, error) {
	switch a := a.(type) {
	case action.AddLearner:
		return addLearner{a}, nil
	case action.AwaitAPI:
		return awaitAPI{a}, nil
	case action.AwaitBalancer:
		return awaitBalancer{a}, nil
	case action.AwaitBoot:
		return awaitBoot{a}, nil
	case action.AwaitCertificates:
		return awaitCertificates{a}, nil
	case action.AwaitField:
		return awaitField{a}, nil
	case action.AwaitLink:
		return awaitLink{a}, nil
	case action.AwaitNodes:
		return awaitNodes{a}, nil
	case action.AwaitNotReady:
		return awaitNotReady{a}, nil
	case action.AwaitPods:
		return awaitPods{a}, nil
	case action.AwaitProgram:
		return awaitProgram{a}, nil
	case action.AwaitQuarantine:
		return awaitQuarantine{a}, nil
	case action.AwaitQuorum:
		return awaitQuorum{a}, nil
	case action.AwaitWorkloads:
		return awaitWorkloads{a}, nil
	case action.BuildMember:
		return buildMember{a}, nil
	case action.Canary:
		return etcdCanary{a}, nil
	case action.CheckAgent:
		return checkAgent{a}, nil
	case action.CheckHash:
		return checkHash{a}, nil
	case action.CheckImage:
		return checkImage{a}, nil
	case action.CheckToken:
		return checkToken{a}, nil
	case action.Compact:
		return compact{a}, nil
	case action.CopyFiles:
		return copyFiles{a}, nil
	case action.Cordon:
		return cordon{a}, nil
	case action.CorrectStartup:
		return correctStartup{a}, nil
	case action.CreateVolume:
		return createVolume{a}, nil
	case action.Defragment:
		return defragment{a}, nil
	case action.DeployAgent:
		return deployAgent{a}, nil
	case action.DisableComponent:
		return disableComponent{a}, nil
	case action.DisarmAlarm:
		return disarmAlarm{a}, nil
	case action.Discard:
		return discard{a}, nil
	case action.DowngradeFiles:
		return downgradeFiles{a}, nil
	case action.EditFiles:
		return editFiles{a}, nil
	case action.EditObjects:
		return editObjects{a}, nil
	case action.EnableComponent:
		return enableComponent{a}, nil
	case action.EndCanary:
		return endCanary{a}, nil
	case action.EraseKeys:
		return eraseKeys{a}, nil
	case action.ExportToken:
		return exportToken{a}, nil
	case action.Halt:
		return halt{a}, nil
	case action.HaltPods:
		return haltPods{a}, nil
	case action.InstallAgent:
		return installAgent{a}, nil
	case action.IssueCertificates:
		return issueCertificates{a}, nil
	case action.KeepNode:
		return keepNode{a}, nil
	case action.MakeListedObjects:
		return makeListedObjects{a}, nil
	case action.MakeObjects:
		return makeObjects{a}, nil
	case action.PrepareServer:
		return prepareServer{a}, nil
	case action.PromoteLearner:
		return promoteLearner{a}, nil
	case action.ProveIdle:
		return proveIdle{a}, nil
	case action.PullImage:
		return pullImage{a}, nil
	case action.PutCertificatesBack:
		return putCertificatesBack{a}, nil
	case action.PutFiles:
		return putFiles{a}, nil
	case action.PutInPlace:
		return putInPlace{a}, nil
	case action.ReaddressFiles:
		return readdressFiles{a}, nil
	case action.ReaddressObjects:
		return readdressObjects{a}, nil
	case action.RebindClaims:
		return rebindClaims{a}, nil
	case action.RecordPods:
		return recordPods{a}, nil
	case action.ReleaseLeases:
		return releaseLeases{a}, nil
	case action.ReleaseNode:
		return releaseNode{a}, nil
	case action.RemoveAgent:
		return removeAgent{a}, nil
	case action.RemoveListedObjects:
		return removeListedObjects{a}, nil
	case action.RemoveMember:
		return removeMember{a}, nil
	case action.RenewCertificates:
		return renewCertificates{a}, nil
	case action.RenewServingSecret:
		return renewServingSecret{a}, nil
	case action.ReplaceFiles:
		return replaceFiles{a}, nil
	case action.ResetRegistration:
		return resetRegistration{a}, nil
	case action.RestartComponent:
		return restartComponent{a}, nil
	case action.RestartKubelet:
		return restartKubelet{a}, nil
	case action.RestartPods:
		return restartPods{a}, nil
	case action.RestartUnit:
		return restartUnit{a}, nil
	case action.RestartWorkers:
		return restartWorkers{a}, nil
	case action.RestoreAddresses:
		return restoreAddresses{a}, nil
	case action.RestoreServerFiles:
		return restoreServerFiles{a}, nil
	case action.ReturnCertificates:
		return returnCertificates{a}, nil
	case action.RewriteDB:
		return rewriteDB{a}, nil
	case action.RunCommand:
		return runCommand{a}, nil
	case action.RunHook:
		return runHook{a}, nil
	case action.Salvage:
		return salvage{a}, nil
	case action.SaveOpenFiles:
		return saveOpenFiles{a}, nil
	case action.SaveSnapshot:
		return saveSnapshot{a}, nil
	case action.SetAside:
		return setAside{a}, nil
	case action.SetCertificatesAside:
		return setCertificatesAside{a}, nil
	case action.SetPool:
		return setPool{a}, nil
	case action.StartAgent:
		return startAgent{a}, nil
	case action.StartCanary:
		return startCanary{a}, nil
	case action.StartKubelet:
		return startKubelet{a}, nil
	case action.StartMember:
		return startMember{a}, nil
	case action.StopAgent:
		return stopAgent{a}, nil
	case action.StopKubelet:
		return stopKubelet{a}, nil
	case action.StopMember:
		return stopMember{a}, nil
	case action.SwitchOff:
		return switchOff{a}, nil
	case action.SwitchOn:
		return switchOn{a}, nil
	case action.SwitchServer:
		return switchServer{a}, nil
	case action.TakeFilesBack:
		return takeFilesBack{a}, nil
	case action.TakeObjectsBack:
		return takeObjectsBack{a}, nil
	case action.UndeployAgent:
		return undeployAgent{a}, nil
	case action.UndoDowngrade:
		return undoDowngrade{a}, nil
	case action.UpdateMember:
		return updateMember{a}, nil
	case action.Wake:
		return wake{a}, nil
	case action.WalkCanary:
		return walkCanary{a}, nil
	}
	return nil, i18n.Errorf("this version of Salvor does not support action %q", a.Kind())
}
