#!/usr/bin/env bash
# Salvor's hooks for AWS. They use the aws CLI and its credentials, and are safe to repeat.
# See docs/guides/aws.md.
set -euo pipefail
export AWS_PAGER=

usage() {
  cat >&2 <<EOF
usage: ${0##*/} fence PROVIDER_ID
       ${0##*/} replace PROVIDER_ID
       ${0##*/} create-volume SNAPSHOT ZONE VOLUME [OPTIONS FOR aws ec2 create-volume]
EOF
  exit 2
}

fail() {
  echo "$*" >&2
  exit 1
}

call() { aws --region "$region" --output text "$@"; }

# Salvor ends a hook after ten minutes. Giving up earlier lets the hook say what it was waiting for.
pause() {
  ((SECONDS < 540)) || fail "timed out: $*"
  sleep 5
}

parse_zone() {
  [[ $1 =~ ^([a-z]+(-[a-z]+)+-[0-9]+)[a-z-] ]] || fail "invalid availability zone '$1': expected a name such as us-west-2a"
  region=${BASH_REMATCH[1]}
}

parse_provider_id() {
  [[ $1 =~ ^aws:///([a-z0-9-]+)/(i-[0-9a-f]+)$ ]] || fail "'$1' is not an EC2 instance: expected aws:///ZONE/INSTANCE_ID"
  instance=${BASH_REMATCH[2]}
  parse_zone "${BASH_REMATCH[1]}"
}

# An unknown instance is an error, not proof that it is off: the credentials may be for another account.
read_state() {
  state=$(call ec2 describe-instances --instance-ids "$instance" --query 'Reservations[].Instances[].State.Name')
  [[ $state ]] || fail "instance $instance not found in $region: check the AWS account"
}

fence() {
  local requested=
  parse_provider_id "$1"
  while true; do
    read_state
    case $state in
    stopped | terminated) break ;;
    running | stopping)
      if [[ ! $requested ]]; then
        call ec2 stop-instances --force --instance-ids "$instance" >/dev/null
        requested=yes
        continue
      fi
      ;;
    esac
    pause "$instance is still $state"
  done
  echo "$instance is $state"
}

# The desired capacity never changes, so the group launches one replacement however often this runs.
replace() {
  local lifecycle
  parse_provider_id "$1"
  lifecycle=$(call autoscaling describe-auto-scaling-instances --instance-ids "$instance" --query 'AutoScalingInstances[].LifecycleState')
  case $lifecycle in
  Terminat*) echo "$instance is already being terminated by its Auto Scaling group" ;;
  '')
    read_state
    [[ $state == terminated || $state == shutting-down ]] || fail "$instance is not in an Auto Scaling group, so nothing would replace it"
    echo "$instance is already $state"
    ;;
  *)
    read_state # the instance may have been started again since the plan was made
    [[ $state != running && $state != pending ]] || fail "$instance is $state and may be in use: stop it first if you still want to replace it"
    call autoscaling terminate-instance-in-auto-scaling-group --instance-id "$instance" --no-should-decrement-desired-capacity >/dev/null
    echo "asked the Auto Scaling group to replace $instance"
    ;;
  esac
}

# The tag finds the volume of an earlier attempt. The client token covers the seconds until EC2 lists it.
# The EBS CSI driver's IAM policy needs the second tag.
create_volume() {
  local snapshot=$1 zone=$2 name=$3 id
  shift 3
  [[ $snapshot =~ ^snap-[0-9a-f]+$ ]] || fail "invalid snapshot '$snapshot': expected an ID such as snap-0123456789abcdef0"
  [[ $name =~ ^[a-z0-9.-]{1,64}$ ]] || fail "invalid volume name '$name': pass {volume}"
  parse_zone "$zone"
  local find=(ec2 describe-volumes --filters "Name=tag:salvor-volume,Values=$name" "Name=snapshot-id,Values=$snapshot")
  id=$(call "${find[@]}" --query 'Volumes[].VolumeId')
  if [[ ! $id ]]; then
    id=$(call ec2 create-volume --volume-type gp3 "$@" --snapshot-id "$snapshot" --availability-zone "$zone" --client-token "$name" --query VolumeId \
      --tag-specifications "ResourceType=volume,Tags=[{Key=salvor-volume,Value=$name},{Key=ebs.csi.aws.com/cluster,Value=true}]")
  fi
  [[ $id =~ ^vol-[0-9a-f]+$ ]] || fail "expected one volume with the tag salvor-volume=$name, found: $id"
  while true; do
    state=$(call "${find[@]}" --query 'Volumes[].State')
    case $state in
    available) break ;;
    creating) pause "volume $id is still being created" ;;
    '' | deleting | deleted | error)
      # EC2 checks the KMS key only after it has returned an ID. It then deletes the volume, and rejects its client token.
      [[ ! $state && $SECONDS -lt 120 ]] ||
        fail "volume $id has failed or disappeared: check your access to the snapshot's KMS key, then repeat 'salvor workloads volumes rebind' instead of resuming"
      sleep 5
      ;;
    *) fail "volume $id has the state $state, not available" ;;
    esac
  done
  echo "$id"
}

case ${1-}:$# in
fence:2 | replace:2) "$@" ;;
create-volume:[123]) usage ;;
create-volume:*) create_volume "${@:2}" ;;
*) usage ;;
esac
