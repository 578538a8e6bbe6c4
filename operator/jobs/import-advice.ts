/** The Job of an import runs `rdb import`, whose errors advise options that an RDbImport lacks. */

/** Replaces such advice in the reason of a failure. */
export function adaptImportAdvice(reason: string): string {
  const text = reason.replace(
    /--flush deletes them first, and --replace .*/,
    'delete them or choose an empty cluster, and create another RDbImport',
  );
  const withoutFlush = text.replace(/,? with --flush/, '');
  if (withoutFlush === text) return text;
  return `${withoutFlush}. For that, empty the cluster and create another RDbImport`;
}
