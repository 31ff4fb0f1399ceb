#!/usr/bin/env escript
main(_) ->
    {ok, Listener} = gen_tcp:listen(8000, [{active, false}, {reuseaddr, true}, {backlog, 64}]),
    serve(Listener, #{}).

serve(Listener, Values) ->
    {ok, Client} = gen_tcp:accept(Listener),
    Next = case gen_tcp:recv(Client, 0) of
        {ok, Request} -> answer(Client, string:lexemes(lists:nth(2, string:lexemes(Request, " ")), "/"), Values);
        {error, _} -> Values
    end,
    gen_tcp:close(Client),
    serve(Listener, Next).

answer(Client, [Key, Value], Values) -> answer(Client, [Key], Values#{Key => Value});
answer(Client, [Key], Values) ->
    gen_tcp:send(Client, ["HTTP/1.0 200 OK\r\n\r\n", maps:get(Key, Values, "null")]),
    Values.
