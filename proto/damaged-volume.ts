/**
 * A node whose volume is damaged ends its last message with this advice. The operator finds it there,
 * and replaces it by the advice for Kubernetes.
 */
export const damagedVolumeAdvice =
  'Restore the folder from a copy. Or delete it, if other nodes have its shards';
