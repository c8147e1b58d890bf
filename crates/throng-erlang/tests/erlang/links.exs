defmodule Links do
  @moduledoc "Lets an Elixir process and a Throng process link and unlink each other at the same time."

  @doc "Returns how often the two were linked in the end, and how often not. It raises if they disagree."
  def play(server, seed, rounds) do
    1..rounds
    |> Task.async_stream(&play_round(server, seed + &1), max_concurrency: 16, timeout: :infinity)
    |> Enum.frequencies_by(fn {:ok, linked?} -> linked? end)
  end

  defp play_round(server, seed) do
    :rand.seed(:exsss, seed)
    theirs = GenServer.call(server, :another, :infinity)
    steps = for _ <- 1..Enum.random(1..8), do: {Enum.random([:elixir, :throng]), Enum.random([:link, :unlink])}
    ending = Enum.random([:elixir, :throng])
    parent = self()
    {_, monitor} = spawn_monitor(fn -> send(parent, {:result, act(theirs, steps, ending)}) end)
    {linked?, signalled?} = receive do: ({:result, result} -> result)
    receive do: ({:DOWN, ^monitor, _, _, _} -> :ok)
    signalled? = if ending == :elixir, do: GenServer.call(theirs, :finish, :infinity), else: signalled?
    if linked? != signalled?, do: raise("the sides disagree with the seed #{seed}: #{inspect(steps)}")
    linked?
  end

  defp act(theirs, steps, ending) do
    Process.flag(:trap_exit, true)

    for {side, step} <- steps do
      if side == :elixir, do: apply(Process, step, [theirs]), else: GenServer.cast(theirs, {:act, step, self()})
      :erlang.yield()
    end

    # Two round trips deliver all signals, and then their acknowledgements.
    GenServer.call(theirs, :is_linked, :infinity)
    linked_there? = GenServer.call(theirs, :is_linked, :infinity)
    linked_here? = theirs in elem(Process.info(self(), :links), 1)
    {if(linked_here? == linked_there?, do: linked_here?, else: :one_sided), ending == :throng and outlive(theirs)}
  end

  defp outlive(theirs) do
    Process.monitor(theirs)
    Process.exit(theirs, :kill)
    receive do: ({:DOWN, _, _, _, :killed} -> :ok)
    receive do: ({:EXIT, ^theirs, :killed} -> true), after: (0 -> false)
  end
end
