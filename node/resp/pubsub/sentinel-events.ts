/**
 * Outside of Kubernetes, clients of Redis Sentinel subscribe at a port for data, where every user can publish.
 * They trust its events: some connect to the address in a message, and send their password there.
 */

/** The event of a failover. Clients can subscribe to it without a login. */
export const switchMasterChannel = '+switch-master';

/** The events that the Sentinel of Valkey 9.1 can publish. */
const eventChannels: ReadonlySet<string> = new Set([
  ...[switchMasterChannel, '+reboot', '+reset-master', '+monitor', '-monitor', '+set'],
  ...['+sdown', '-sdown', '+odown', '-odown', '+tilt', '-tilt', '+role-change', '-role-change'],
  ...['+sentinel', '+sentinel-address-switch', '+sentinel-address-update'],
  ...['+sentinel-invalid-addr', '+config-update-from', '+new-epoch', '+vote-for-leader'],
  ...['+slave', '+convert-to-slave', '+fix-slave-config', '+selected-slave', '+promoted-slave'],
  ...['+slave-reconf-sent', '+slave-reconf-sent-be', '-slave-reconf-sent-timeout'],
  ...['+slave-reconf-inprog', '+slave-reconf-done', '+try-failover', '+elected-leader'],
  ...['+failover-state-select-slave', '+failover-state-send-slaveof-noone'],
  ...['+failover-state-wait-promotion', '+failover-state-reconf-slaves'],
  ...['+failover-end', '+failover-end-for-timeout', '-failover-abort-not-elected'],
  ...['-failover-abort-master-timeout', '-failover-abort-slave-timeout'],
  ...['-failover-abort-no-good-slave', '-cmd-link-reconnection', '-pubsub-link-reconnection'],
  ...['+script-child', '-script-child', '-script-error', '-script-timeout'],
  // Only early versions of Sentinel sent this event, but some clients still connect to its address.
  '+redirect-to-master',
]);

/** Whether nodes drop the messages of this channel. Clients of Sentinel use no sharded channels. */
export const isSentinelEvent = (channel: string, isSharded: boolean): boolean =>
  !isSharded && eventChannels.has(channel);
