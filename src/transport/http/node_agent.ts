/**
 * The library's own HTTP agents, because the application may have given the global ones a proxy.
 */
import type { Agent, ClientRequest, RequestOptions } from "node:http";
import type { Socket } from "node:net";
import type { Post } from "./network.ts";

export type ClientName = "node:http" | "node:https";

/** The shorter a connection is idle, the less often the server closes it just as it is reused. */
const IDLE_MS = 1_000;

const agents: Partial<Record<ClientName, Agent>> = {};
let wasReplaced = false;

export function keepAliveAgent(name: ClientName): Agent {
  return (agents[name] ??= newAgent(process.getBuiltinModule(name).Agent));
}

function newAgent(Base: typeof Agent): Agent {
  class WebhookAgent extends Base {
    /** A guarded request shares connections only with requests that checked the same addresses. */
    override getName(options?: RequestOptions & Pick<Post, "addresses">): string {
      return `${super.getName(options)} ${options?.addresses?.join() ?? ""}`;
    }

    override keepSocketAlive(socket: Socket): void {
      return super.keepSocketAlive(socket.on("data", closeIdle));
    }

    override reuseSocket(socket: Socket, request: ClientRequest): void {
      super.reuseSocket(socket.off("data", closeIdle), request);
    }
  }
  return new WebhookAgent({ keepAlive: true, timeout: IDLE_MS });
}

/** A server that kept writing to an idle connection would keep it open for good. */
function closeIdle(this: Socket): void {
  this.destroy();
}

/**
 * Whether another package forces its agent on every request. Such an agent may pass the host name
 * to a proxy. That of `global-agent` is recognized before the first request.
 */
export function isAgentForced(): boolean {
  const { Agent: Native, globalAgent } = process.getBuiltinModule("node:http");
  return wasReplaced || !(globalAgent instanceof Native);
}

/** Whether a new request has kept its agent. The mocks of nock and msw have none, or wrap it. */
export function checkAgent(request: ClientRequest, given: Agent): boolean {
  const { agent = given } = request as { agent?: Agent };
  const isKept = innermost(agent) === given;
  wasReplaced ||= !isKept;
  return isKept;
}

/** On Bun, a mock wraps the agent of an HTTPS request twice. */
function innermost(agent: (Agent & { customAgent?: Agent }) | null): Agent | null {
  return agent?.customAgent ? innermost(agent.customAgent) : agent;
}
