// The phone of the user echo answers each call by itself, and sends each text back.
import { isSignal } from "./ringfleet.js";

// A development node plays this user without media, except while a page is logged in as that user.
export const echoUser = "echo";

function answer(call) {
  void call.accept();
  // The call screen gets the call in the same task, so this listener takes no signal away from it.
  call.on("message", (text, from) => {
    if (isSignal(text)) return;
    try {
      void call.send(text, { to: from });
    } catch (error) {
      console.warn("echo has dropped a text:", error); // the sender has left, or sends too fast
    }
  });
}

export function answerEachCall(client) {
  client.on("call", answer);
}
