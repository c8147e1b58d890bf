# `Bus` and `Roster` are the PubSub and the presence of a test peer. They use phoenix_pubsub where it is installed.
# Otherwise they stand in for it on the real `pg`, by the rules E25 to E32.

if Code.ensure_loaded?(Phoenix.Tracker) do
  defmodule Bus do
    def start(pool_size) do
      {:ok, _} = Application.ensure_all_started(:phoenix_pubsub)
      Supervisor.start_link([{Phoenix.PubSub, name: Shop.PubSub, pool_size: pool_size}], strategy: :one_for_one)
    end

    def subscribe(topic), do: Phoenix.PubSub.subscribe(Shop.PubSub, topic)
    def publish(topic, message), do: Phoenix.PubSub.broadcast_from(Shop.PubSub, self(), topic, message)
    def publish(node, topic, message), do: Phoenix.PubSub.direct_broadcast(node, Shop.PubSub, topic, message)
  end

  defmodule Roster do
    def start(period) do
      Phoenix.Tracker.start_link(Roster, [], name: Shop.Presence, pubsub_server: Shop.PubSub, broadcast_period: period)
    end

    def init(state), do: {:ok, state}
    def handle_diff(_, state), do: {:ok, state}
    def track(key, meta), do: Phoenix.Tracker.track(Shop.Presence, self(), "room", key, meta)
    def untrack(key), do: Phoenix.Tracker.untrack(Shop.Presence, self(), "room", key)
    def list, do: Enum.sort(Phoenix.Tracker.list(Shop.Presence, "room"))
  end
else
  defmodule Bus do
    def start(pool_size) do
      groups = [Shop.PubSub.Adapter | for(number <- 2..pool_size//1, do: :"#{Shop.PubSub.Adapter}_#{number}")]
      :persistent_term.put(Bus, groups)
      {:ok, _} = :pg.start_link(Phoenix.PubSub)
      {:ok, _} = Registry.start_link(keys: :duplicate, name: Bus)

      for group <- groups do
        Process.register(spawn_link(&work/0), group)
        :pg.join(Phoenix.PubSub, group, Process.whereis(group))
      end
    end

    def subscribe(topic), do: Registry.register(Bus, topic, nil)

    def publish(topic, message) do
      remote = Enum.reject(:pg.get_members(Phoenix.PubSub, own_group()), &(node(&1) == node()))
      Enum.each(remote, &send(&1, {:forward_to_local, topic, message, Phoenix.PubSub}))
    end

    def publish(node, topic, message), do: send({own_group(), node}, {:forward_to_local, topic, message, Phoenix.PubSub})

    defp own_group do
      groups = :persistent_term.get(Bus)
      Enum.at(groups, :erlang.phash2(self(), length(groups)))
    end

    defp work do
      receive do
        {:forward_to_local, topic, message, Phoenix.PubSub} -> for {pid, _} <- Registry.lookup(Bus, topic), do: send(pid, message)
        {:forward_to_local, topic, message, dispatcher} -> dispatcher.dispatch(Registry.lookup(Bus, topic), :none, message)
      end

      work()
    end
  end

  defmodule Roster do
    @topic "phx_presence:Elixir.Shop.Presence_shard0"

    def start(period), do: GenServer.start_link(Roster, period, name: Roster)
    def track(key, meta), do: GenServer.call(Roster, {:change, key, Map.put(meta, :phx_ref, inspect(make_ref()))})
    def untrack(key), do: GenServer.call(Roster, {:change, key, nil})
    def list, do: GenServer.call(Roster, :list)

    # Each node has a record of its replica, its clock and its presences.
    def init(period) do
      Bus.subscribe(@topic)
      :timer.send_interval(5 * period, :beat)
      {:ok, %{node() => {{node(), System.os_time(:microsecond)}, 0, %{}}}}
    end

    def handle_call(:list, _, records) do
      {:reply, Enum.sort(for {_, {_, _, values}} <- records, {_, {_, "room", key, meta}} <- values, do: {key, meta}), records}
    end

    def handle_call({:change, key, meta}, {pid, _}, records) do
      {me, clock, values} = records[node()]
      added = if meta, do: %{{me, clock + 1} => {pid, "room", key, meta}}, else: %{}
      tags = [{me, clock + 1} | for({tag, {_, _, ^key, _}} <- values, do: tag)]
      delta = state(me, mode: :delta, clouds: %{me => MapSet.new(tags)}, values: added, range: {%{me => clock}, %{me => clock + 1}})
      Bus.publish(@topic, {:pub, :heartbeat, me, delta, {me, %{me => clock + 1}}})
      {:reply, :ok, %{records | node() => apply_delta(records[node()], delta)}}
    end

    def handle_info(message, records), do: {:noreply, take(message, records[node()], records)}

    defp take(:beat, {me, clock, _}, records) do
      Bus.publish(@topic, {:pub, :heartbeat, me, :empty, {me, %{me => clock}}})
      records
    end

    defp take({:pub, :heartbeat, {node, _} = replica, delta, {replica, clocks}}, {me, _, _}, records) do
      known = if match?({^replica, _, _}, records[node]), do: records[node], else: {replica, 0, %{}}
      {_, clock, _} = known = apply_delta(known, delta)
      if clock < clocks[replica], do: Bus.publish(node, @topic, {:pub, :transfer_req, make_ref(), me, {me, %{replica => clock}}})
      Map.put(records, node, known)
    end

    defp take({:pub, :transfer_req, reference, {node, _}, {_, asked}}, {me, clock, values}, records) do
      {context, values} = if Map.has_key?(asked, me), do: {%{me => clock}, values}, else: {%{}, %{}}
      Bus.publish(node, @topic, {:pub, :transfer_ack, reference, me, {state(me, mode: :normal, context: context), values}})
      records
    end

    defp take({:pub, :transfer_ack, _, {node, _} = replica, {%{mode: :normal} = state, values}}, _, records) do
      true = Enum.sort(Map.keys(state)) == Enum.sort(Map.keys(state(replica, [])))
      Map.put(records, node, {replica, Map.fetch!(state.context, replica), values})
    end

    defp take({:pub, :graceful_permdown, {node, _}}, _, records), do: Map.delete(records, node)

    defp apply_delta({replica, clock, values}, %{mode: :delta, range: {from, to}} = delta) when from == %{replica => clock} do
      {replica, to[replica], values |> Map.drop(MapSet.to_list(delta.clouds[replica])) |> Map.merge(delta.values)}
    end

    defp apply_delta(record, _empty_or_after_a_gap), do: record

    defp state(replica, fields) do
      empty = %{clouds: %{}, context: %{}, delta: :unset, mode: nil, pids: nil, range: {%{}, %{}}, replicas: %{}, values: nil}
      Enum.into([__struct__: Phoenix.Tracker.State, replica: replica] ++ fields, empty)
    end
  end
end

defmodule Events do
  @moduledoc "The broadcasts of channels."

  def event(topic, name, payload), do: %{__struct__: Phoenix.Socket.Broadcast, topic: topic, event: name, payload: payload}
  def say(topic, payload), do: Bus.publish(topic, event(topic, "said", payload))

  @doc "Broadcasts numbers, with the name of this node as their event."
  def flood(count), do: Enum.each(1..count, &Bus.publish("flood", event("flood", "#{node()}", %{"n" => &1})))

  @doc "Counts the numbers of each sender. It crashes its caller if one is missing, repeated or out of order."
  def start_counting do
    {:ok, _} = GenServer.start_link(Events, nil, name: Events)
  end

  def counts, do: :sys.get_state(Events, :infinity)
  def init(nil), do: (Bus.subscribe("flood"); {:ok, %{}})

  def handle_info(%{event: sender, payload: %{"n" => number}}, counts) do
    ^number = Map.get(counts, sender, 0) + 1
    {:noreply, Map.put(counts, sender, number)}
  end
end
