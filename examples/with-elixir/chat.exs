# Lets a plain `iex` take part in the chat. A Phoenix application needs none of this: it has Phoenix.PubSub.
defmodule Chat do
  @scope Phoenix.PubSub
  @group Shop.PubSub.Adapter

  @doc "Prints the messages of the chat from now on."
  def join do
    {:ok, _} = :pg.start(@scope)
    :pg.join(@scope, @group, spawn(&print/0))
  end

  @doc "Does what `ShopWeb.Endpoint.broadcast(\"room:lobby\", \"said\", payload)` does."
  def say(text) do
    said = %{__struct__: Phoenix.Socket.Broadcast, topic: "room:lobby", event: "said", payload: %{"from" => node(), "text" => text}}
    Enum.each(:pg.get_members(@scope, @group), &send(&1, {:forward_to_local, said.topic, said, Phoenix.PubSub}))
  end

  defp print do
    receive do
      {:forward_to_local, _, %{payload: %{"from" => from, "text" => text}}, _} -> IO.puts("#{from}: #{inspect(text)}")
    end

    print()
  end
end

Chat.join()
