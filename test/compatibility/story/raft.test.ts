import { newRaftPlayer } from "./raft-player.ts";
import { playStories } from "./stories.ts";

playStories("raft", (story) => newRaftPlayer(story));
