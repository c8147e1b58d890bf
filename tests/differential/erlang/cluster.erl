%% The nodes of a scenario: this one and, if the scenario needs it, a second one.
-module(cluster).
-export([node/1, call/4, stop/0]).

%% The name of a node. The second one starts when it is used for the first time.
node(0) -> node();
node(1) ->
    case persistent_term:get(?MODULE, none) of
        none -> start();
        {_, Node} -> Node
    end.

%% Stops the second node.
stop() ->
    case persistent_term:get(?MODULE, none) of
        none -> ok;
        {Peer, _} -> peer:stop(Peer)
    end.

call(Node, Module, Function, Arguments) when Node =:= node() -> apply(Module, Function, Arguments);
call(Node, Module, Function, Arguments) -> erpc:call(Node, Module, Function, Arguments).

%% It is connected over the loopback interface, without epmd, on the port that src/erlang.rs has chosen.
start() ->
    {ok, [[Port]]} = init:get_argument(erl_epmd_port),
    Arguments = [
        "-setcookie", atom_to_list(erlang:get_cookie()), "-start_epmd", "false", "-erl_epmd_port", Port,
        "-kernel", "inet_dist_use_interface", "{127,0,0,1}", "-pa", filename:dirname(code:which(?MODULE))
    ],
    {ok, Peer, Node} = peer:start(#{
        name => second, host => "127.0.0.1", longnames => true, connection => standard_io, args => Arguments
    }),
    true = net_kernel:connect_node(Node),
    ok = erpc:call(Node, logger, set_primary_config, [level, none]),
    persistent_term:put(?MODULE, {Peer, Node}),
    Node.
