// The service worker: it shows a notification for a call while no tab is open. Import maps do not apply to workers.
import { handlePushes } from "./ringfleet/service-worker.js";

handlePushes();
