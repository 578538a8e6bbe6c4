/** Installs the operator for several processes of tests. Helm rejects concurrent installations. */
import { requireOperator } from './operator.ts';

await requireOperator();
