import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import postgres from "@prisma/orm-postgres/runtime";

const contract = defineContract(
  { requiredCapabilities: [...postgres15, ...postgresDriver] },
  ({ field, model, type }) => ({
    models: {
      Order: model("Order", { fields: { id: field.column(type.Int()).id() } }).sql({
        table: "orders",
      }),
    },
  }),
);

/** @param cursor makes Prisma read rows through a cursor */
export function open(url: string, cursor?: { batchSize: number }) {
  // The tests create the table themselves, so Prisma has not signed the database.
  return postgres({ contract, url, cursor, verifyContractSignature: false });
}

export async function openSqlite(path: string) {
  const { defineContract } = await import("@prisma/orm-sqlite/contract-builder");
  const { default: sqlite } = await import("@prisma/orm-sqlite/runtime");
  return sqlite({ contract: defineContract({}, () => ({ models: {} })), path });
}
