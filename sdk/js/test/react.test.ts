/* eslint-disable @typescript-eslint/no-deprecated -- the small renderer does for one hook */

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { act, createElement, memo, StrictMode, useEffect } from "react";
import { create } from "react-test-renderer";
import type { ReactTestRenderer } from "react-test-renderer";
import type { Call, Client, IncomingCall, Invitation } from "../src/index.js";
import { useCall, useCallMedia, useCalls, useInvitation, useRingfleet } from "../src/react.js";
import { createInstance } from "../src/rtm.js";
import { scriptedClient } from "../src/testing.js";
import { FakeSocket, lasting, offer, settled, stopClock, takeOver, world } from "./fake.js";

beforeEach(() => {
  stopClock();
  (globalThis as { IS_REACT_ACT_ENVIRONMENT?: boolean }).IS_REACT_ACT_ENVIRONMENT = true;
  mock.method(console, "error", () => undefined); // the renderer says that it is deprecated
});
afterEach(() => {
  mock.timers.reset();
  mock.reset();
});

function Phone({ client }: { client: Client }) {
  const { connection, incoming, outgoing } = useRingfleet(client);
  useEffect(() => {
    void client.login().then(() => undefined); // a rejection would fail the test
    return () => void client.logout();
  }, [client]);
  return [connection, ...incoming, ...outgoing]
    .map((x) => (typeof x === "string" ? x : `${x.peer} ${x.state}`))
    .join(", ");
}

test("a component follows the client, in StrictMode", async () => {
  const { client, sockets, welcome } = world();
  const element = createElement(StrictMode, null, createElement(Phone, { client }));
  let tree!: ReactTestRenderer;
  await act(async () => {
    tree = create(element);
    await settled();
  });
  assert.equal(tree.toJSON(), "connecting");
  await act(async () => {
    await welcome();
  });
  const socket = sockets.at(-1)!;
  assert.equal(tree.toJSON(), "connected");
  await act(() =>
    socket.say({ remote: { invitationId: "i", state: "REMOTE_INVITATION_STATE_INVITATION_RECEIVED", caller: "bob" } }),
  );
  assert.equal(tree.toJSON(), "connected, bob ringing");
  await act(async () => {
    client.invite("carol");
    await settled();
  });
  assert.equal(tree.toJSON(), "connected, bob ringing, carol sending");
  await act(() =>
    socket.say({
      remote: { invitationId: "i", state: "REMOTE_INVITATION_STATE_CANCELED", reason: "REASON_CALLER_CANCELED" },
    }),
  );
  assert.equal(tree.toJSON(), "connected, carol sending");
  socket.take();
  await act(async () => {
    tree.unmount();
    await settled();
  });
  assert.deepEqual(socket.take(), [{ logout: {} }]);
});

test("a row under memo follows its invitation", async () => {
  const { client, login } = world();
  const socket = await login();
  const Row = memo(function Row({ call }: { call: Invitation }) {
    const { state, calleeOffline } = useInvitation(call);
    return `${call.peer} ${state}${calleeOffline ? ", offline" : ""}`;
  });
  const List = () => useRingfleet(client).outgoing.map((call) => createElement(Row, { call, key: call.key }));
  client.inviteGroup(["bob", "carol"]);
  let tree!: ReactTestRenderer;
  await act(async () => {
    tree = create(createElement(StrictMode, null, createElement(List)));
    await settled();
  });
  assert.deepEqual(tree.toJSON(), ["bob sending", "carol sending"]);
  assert.equal(new Set(client.invitations.map((call) => call.key)).size, 2);
  const answers = socket.take().map(({ send }, i) => {
    const [invitationId, state] = [`i${i}`, `LOCAL_INVITATION_STATE_${i ? "SENT_TO_REMOTE" : "RECEIVED_BY_REMOTE"}`];
    return {
      answer: { requestId: send!.requestId, invitationId, local: { invitationId, state, calleeOffline: i > 0 } },
    };
  });
  await act(() => socket.say(...answers));
  assert.deepEqual(tree.toJSON(), ["bob ringing", "carol sending, offline"]);
});

test("a component that is gone before the login has ended causes no unhandled rejection", async () => {
  const { client } = world();
  const App = () => {
    useEffect(() => {
      void client.login();
      return () => void client.logout();
    }, []);
    return null;
  };
  let tree!: ReactTestRenderer;
  await act(async () => {
    tree = create(createElement(StrictMode, null, createElement(App)));
    await settled();
  });
  await act(async () => {
    tree.unmount();
    await settled();
  });
  await new Promise((resolve) => setImmediate(resolve)); // Node.js reports unhandled rejections before this
  assert.equal(client.connection, "disconnected");
});

test("an application on the interface of agora-rtm-sdk logs in and out in effects, which StrictMode runs twice", async () => {
  const sockets: FakeSocket[] = [];
  class Socket extends FakeSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol);
      sockets.push(this);
    }
  }
  const client = createInstance("ws://node.test", { WebSocket: Socket });
  const log: string[] = [];
  client.on("ConnectionStateChanged", (...args) => log.push(args.join(" ")));
  const App = () => {
    useEffect(() => {
      client.login({ uid: "alice" }).then(
        () => log.push("logged in"),
        () => log.push("not logged in"),
      );
      return () => void client.logout();
    }, []);
    return null;
  };
  let tree!: ReactTestRenderer;
  await act(async () => {
    tree = create(createElement(StrictMode, null, createElement(App)));
    await settled();
  });
  const socket = sockets.at(-1)!;
  socket.onopen?.();
  await socket.say({ welcome: { user: "alice", stamp: "1" } });
  assert.deepEqual(log, [
    "CONNECTING LOGIN",
    "DISCONNECTED LOGOUT",
    "CONNECTING LOGIN",
    "not logged in",
    "CONNECTED LOGIN_SUCCESS",
    "logged in",
  ]);
  socket.take();
  await act(async () => {
    tree.unmount();
    await settled();
  });
  assert.deepEqual(socket.take(), [{ logout: {} }]);
});

test("the hooks have the call that rings and the call in progress", async () => {
  const { client, login } = world();
  const socket = await login({ callGraceMs: 60_000 });
  const Status = memo(({ call }: { call: Call }) => useCall(call).state);
  function Calls() {
    const { ringing, call } = useCalls(client);
    assert.equal(useRingfleet(client).call, call);
    return call ? createElement(Status, { call }) : ringing.map(({ peer }) => `${peer} calls`).join() || "idle";
  }
  let tree!: ReactTestRenderer;
  const after = async (step: () => unknown) => {
    await act(async () => {
      step();
      await settled();
    });
    return tree.toJSON();
  };
  assert.equal(await after(() => (tree = create(createElement(StrictMode, null, createElement(Calls))))), "idle");
  assert.equal(await after(() => socket.say(offer("i"))), "bob calls");
  const [call] = client.calls as [IncomingCall];
  assert.equal(await after(call.accept), "accepting");
  const accepted = { invitationId: "i", state: "REMOTE_INVITATION_STATE_ACCEPTED" };
  assert.equal(await after(() => socket.say({ remote: accepted })), "active");
  assert.equal(await after(call.hangUp), "ending");
  assert.equal(await after(() => socket.say({ ending: { code: 4500 } })), "idle");
});

test("the hooks have a joined call, with its media, hold and time limit", async () => {
  const w = world({ joinable: true });
  await w.login(lasting);
  const Status = memo(({ call }: { call: Call }) => {
    const { state, media, held, peerHeld, joinable, endsAt, muted, qualityReason } = useCall(call);
    if (muted) return qualityReason ?? "muted";
    return [state, media, held, peerHeld, joinable, Number(endsAt) - Date.now()].join();
  });
  function Calls() {
    const { call } = useCalls(w.client);
    return call ? createElement(Status, { call }) : "idle";
  }
  let tree!: ReactTestRenderer;
  const after = async (step: () => unknown) => {
    await act(async () => {
      await step();
      await settled();
    });
    return tree.toJSON();
  };
  assert.equal(await after(() => (tree = create(createElement(Calls)))), "idle");
  assert.equal(await after(() => takeOver(w)), "active,,,true,true,3597000");
  const [call] = w.client.calls as [Call];
  assert.equal(await after(() => call.reportMedia(true)), "active,connected,,true,true,3597000");
  assert.equal(await after(() => call.hold(true)), "active,connected,true,true,true,3597000");
  assert.equal(await after(() => call.mute(true)), "muted");
  assert.equal(await after(() => call.reportMicrophone("blocked")), "microphone");
});

test("useCall follows the members of a group", async () => {
  const w = world({ groups: true });
  await w.login({ ...lasting, maxMembers: 16 });
  const call = await takeOver(w);
  call.hold(true);
  const { invitationId, legId } = w
    .socket()
    .take()
    .find(({ leg }) => leg)!.leg!;
  const Members = memo(() =>
    useCall(call)
      .members?.map(({ user, state }) => `${user} ${state}`)
      .join(),
  );
  let tree!: ReactTestRenderer;
  await act(() => Promise.resolve(void (tree = create(createElement(Members)))));
  for (const state of ["ringing", "left"]) {
    const members = [{ user: "carol", state: `MEMBER_STATE_${state.toUpperCase()}` }];
    await act(() => w.socket().say({ leg: { invitationId, legId, roster: { callId: "i", members } } }));
    assert.equal(tree.toJSON(), `carol ${state}`);
  }
});

test("only the call on the screen gets the user's media, and a hold by the app stays", async () => {
  const { client, peer, idle } = scriptedClient();
  await client.login();
  const Screen = () => useCallMedia(useCalls(client).call).problem;
  await act(() => Promise.resolve(void create(createElement(StrictMode, null, createElement(Screen)))));
  const heldAfter = async (step: () => unknown) => {
    await act(async () => {
      await step();
      await idle();
    });
    return client.calls.flatMap((call) => (call.held ? call.peer : []));
  };
  const talkTo = (user: string) => () => {
    client.call(user);
    return peer(user).accept();
  };
  assert.deepEqual(await heldAfter(talkTo("bob")), []);
  assert.deepEqual(await heldAfter(talkTo("carol")), ["bob"]);
  assert.deepEqual(await heldAfter(talkTo("dave")), ["bob", "carol"]);
  assert.deepEqual(await heldAfter(() => peer("carol").hangUp()), ["bob"]);
  assert.deepEqual(await heldAfter(() => peer("dave").hangUp()), []);

  assert.deepEqual(await heldAfter(() => client.calls[0]!.hold(true)), ["bob"]);
  await heldAfter(() => client.call("erin"));
  assert.deepEqual(await heldAfter(() => peer("erin").decline()), ["bob"]);
});

test("the screen has the call that the user has accepted or resumed last", async () => {
  const { client, peer, idle } = scriptedClient({ callWaiting: true });
  await client.login();
  function Screen() {
    const { call } = useCalls(client);
    useCallMedia(call);
    return call?.peer;
  }
  let tree!: ReactTestRenderer;
  const shownAfter = async (step: () => unknown) => {
    await act(async () => {
      await step();
      await idle();
    });
    return tree.toJSON();
  };
  await shownAfter(() => (tree = create(createElement(Screen))));
  await shownAfter(() => peer("bob").call());
  await shownAfter(() => peer("carol").call());
  const [bob, carol] = client.calls as [IncomingCall, IncomingCall];
  assert.equal(await shownAfter(() => carol.accept()), "carol");
  assert.equal(await shownAfter(() => bob.accept()), "bob");
  assert.deepEqual([bob.held, carol.held], [false, true]);
  const switchToCarol = () => {
    bob.hold(true);
    carol.hold(false);
  };
  assert.equal(await shownAfter(switchToCarol), "carol");
});
